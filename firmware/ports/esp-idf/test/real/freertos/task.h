/* prelude.h has TaskHandle_t. */
#pragma once
