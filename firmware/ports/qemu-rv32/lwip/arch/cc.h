/* lwIP's definitions for this compiler and board. lwIP includes it by this name. */
#ifndef METALRAFT_LWIP_CC_H
#define METALRAFT_LWIP_CC_H

#include <stdlib.h>

/* An assertion that does not hold ends the emulation. */
#define LWIP_PLATFORM_ASSERT(text) abort()
#define LWIP_PLATFORM_DIAG(text)

#endif
