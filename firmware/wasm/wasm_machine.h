/* A .wasm file as a machine, in storage of the caller. Programs with one machine use metalraft_wasm_machine. */
#ifndef MR_WASM_MACHINE_H
#define MR_WASM_MACHINE_H

#include "metalraft/engine.h"
#include "metalraft/machine.h"
#include "wasm_file.h"

#define MR_WASM_NAME (sizeof "wasm " - 1 + MR_SHA256_HEX)
/* The machines in the files of the image and of the slots. */
#define MR_WASM_FILES (2u * (1u + MR_SLOTS))

typedef struct mr_wasm_machine {
  metalraft_machine machine;
  metalraft_machine_extension extension;
  metalraft_machine_status status;
  mr_versions versions;
  /* A pair for the image's file and for each slot's: the previous machine, if the file has one, and then its own. Unused ones are 0. */
  mr_wasm_file files[MR_WASM_FILES];
  /* The own machine of the image's file; NULL if that is no machine. */
  const mr_wasm_file *image;
  /* The one whose module is open, and the next one. Without a switch ahead they are the same. */
  const mr_wasm_file *running;
  const mr_wasm_file *newest;
  uint8_t missing[MR_SHA256_BYTES];
  char name[MR_WASM_NAME];
  char newest_name[MR_WASM_NAME];
  mr_instance instance;
  void *apply;
  void *query;
  /* The state before the present call. It has room for that of the next machine too. */
  uint8_t *state;
  uint32_t state_capacity;
  char error[MR_ENGINE_ERROR];
} mr_wasm_machine;

/* The file's bytes must stay where they are. If they are no machine, `start` says so. */
const metalraft_machine *mr_wasm_machine_init(mr_wasm_machine *wasm, const uint8_t *bytes, uint32_t length);

/* NULL for a machine of another kind. */
const mr_wasm_machine *mr_wasm_machine_of(const metalraft_machine *machine);

/* A failed assertion travels as the key of its text. An application gets 1 for it, as for any trap. Other codes stay. */
int32_t mr_wasm_public_code(const metalraft_machine *machine, int32_t code);

/* Runs a query of a .wasm machine without a copy of its result, which holds until the machine's next call. */
int32_t mr_wasm_query(const metalraft_machine *machine, mr_wasm_span input, mr_wasm_span *output);

#endif
