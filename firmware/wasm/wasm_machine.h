/* A .wasm file as a machine, in storage of the caller. Programs with one machine use metalraft_wasm_machine. */
#ifndef MR_WASM_MACHINE_H
#define MR_WASM_MACHINE_H

#include "metalraft/engine.h"
#include "metalraft/machine.h"
#include "wasm_file.h"

#define MR_WASM_NAME (sizeof "wasm " - 1 + MR_SHA256_HEX)

typedef struct mr_wasm_machine {
  metalraft_machine machine;
  metalraft_machine_extension extension;
  metalraft_machine_status status;
  /* The previous machine, if the file has one, and then the file's own: `newest`. That is NULL if the file is no machine. */
  mr_wasm_file files[2];
  const mr_wasm_file *newest;
  /* The one whose module is open. */
  const mr_wasm_file *running;
  char name[MR_WASM_NAME];
  char newest_name[MR_WASM_NAME];
  mr_instance instance;
  void *apply;
  void *query;
  /* The state before the present call. It has room for that of either machine. */
  uint8_t *state;
  char error[MR_ENGINE_ERROR];
} mr_wasm_machine;

/* The file's bytes must stay where they are. If they are no machine, `start` says so. */
const metalraft_machine *mr_wasm_machine_init(mr_wasm_machine *wasm, const uint8_t *bytes, uint32_t length);

/* NULL for a machine of another kind. */
const mr_wasm_machine *mr_wasm_machine_of(const metalraft_machine *machine);

/* A failed assertion travels as the key of its text. An application gets 1 for it, as for any trap. Other codes stay. */
int32_t mr_wasm_public_code(const metalraft_machine *machine, int32_t code);

#endif
