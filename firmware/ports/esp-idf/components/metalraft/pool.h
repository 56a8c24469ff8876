/*
 * The size of the engine's pool: what the emulated board needs (`memory` on its console), and a few KiB. The build defines
 * MACHINE_CODE_BYTES and MACHINE_MEMORY_BYTES for a .wasm machine. `metalraft machine build` prints the same (host/cli/machine/ram.ts).
 */
#ifndef ESP_POOL_H
#define ESP_POOL_H

#include "metalraft/sizes.h"
#include "sdkconfig.h"

#if defined(CONFIG_METALRAFT_ENGINE_WASM2C)
#define CORE_POOL_BYTES (METALRAFT_ARENA_BYTES + 2048)
#define MACHINE_POOL_BYTES (1024 + 2 * MACHINE_MEMORY_BYTES)
#elif defined(CONFIG_WAMR_INTERP_FAST)
#define CORE_POOL_BYTES (96 * 1024)
#define MACHINE_POOL_BYTES (6 * 1024 + 4 * MACHINE_CODE_BYTES + MACHINE_MEMORY_BYTES)
#else
#define CORE_POOL_BYTES (56 * 1024)
#define MACHINE_POOL_BYTES (19 * 1024 + 2 * MACHINE_CODE_BYTES + MACHINE_MEMORY_BYTES)
#endif

#if CONFIG_METALRAFT_POOL_KIB > 0
#define POOL_BYTES (CONFIG_METALRAFT_POOL_KIB * 1024)
#elif defined(MACHINE_CODE_BYTES)
#define POOL_BYTES (CORE_POOL_BYTES + MACHINE_POOL_BYTES)
#else
#define POOL_BYTES CORE_POOL_BYTES
#endif

#endif
