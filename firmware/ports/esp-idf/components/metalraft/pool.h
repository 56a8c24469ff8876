/*
 * The size of the engine's pool: what the emulated board needs (`memory` on its console), rounded up. machine_sizes.cmake defines the
 * MACHINE_ sizes of a .wasm machine. `metalraft machine build` prints the same (host/cli/machine/ram.ts).
 */
#ifndef ESP_POOL_H
#define ESP_POOL_H

#include "metalraft/sizes.h"
#include "sdkconfig.h"

#if defined(CONFIG_METALRAFT_ENGINE_WASM2C) || defined(CONFIG_METALRAFT_ENGINE_HYBRID)
#define CORE_POOL_BYTES (METALRAFT_ARENA_BYTES + 2560)
#elif defined(CONFIG_WAMR_INTERP_FAST)
#define CORE_POOL_BYTES (98 * 1024)
#else
#define CORE_POOL_BYTES (55 * 1024)
#endif

/* Under WAMR, a machine gets a quarter more, for a deployed version. */
#if defined(CONFIG_METALRAFT_ENGINE_WASM2C)
#define MACHINE_POOL_BYTES (MACHINE_MEMORY_BYTES + MACHINE_STATE_BYTES)
#elif defined(CONFIG_WAMR_INTERP_FAST)
#define MACHINE_POOL_BYTES ((8 * 1024 + 4 * MACHINE_CODE_BYTES + MACHINE_DATA_BYTES + MACHINE_STATE_BYTES) * 5 / 4)
#else
#define MACHINE_POOL_BYTES ((18 * 1024 + 3 * MACHINE_CODE_BYTES / 2 + MACHINE_DATA_BYTES + MACHINE_STATE_BYTES) * 5 / 4)
#endif

#if CONFIG_METALRAFT_POOL_KIB > 0
#define POOL_BYTES (CONFIG_METALRAFT_POOL_KIB * 1024)
#elif defined(MACHINE_CODE_BYTES)
#define POOL_BYTES (CORE_POOL_BYTES + MACHINE_POOL_BYTES)
#else
#define POOL_BYTES CORE_POOL_BYTES
#endif

/* The least that a board needs to start. WAMR rounds linear memory up to 4 KiB. */
#if !defined(MACHINE_CODE_BYTES)
#define MIN_POOL_BYTES CORE_POOL_BYTES
#elif defined(CONFIG_METALRAFT_ENGINE_WASM2C)
#define MIN_POOL_BYTES (CORE_POOL_BYTES + MACHINE_POOL_BYTES)
#elif defined(CONFIG_METALRAFT_MEMORY_IN_POOL)
#define MIN_POOL_BYTES (CORE_POOL_BYTES + MACHINE_POOL_BYTES * 4 / 5 + (MACHINE_MEMORY_BYTES + 4095) / 4096 * 4096)
#else
#define MIN_POOL_BYTES (CORE_POOL_BYTES + MACHINE_POOL_BYTES * 4 / 5)
#endif

/* No error, because the sizes are estimates: a slightly smaller pool may work. */
#if CONFIG_METALRAFT_POOL_KIB > 0 && POOL_BYTES < MIN_POOL_BYTES
#pragma message("warning: the board may not start. Raise CONFIG_METALRAFT_POOL_KIB until this is gone, or set it to 0")
#endif

#endif
