/*
 * The calls of a typed machine as text, such as `water 1 2.5`. A call's *signature* is its line in the file:
 *
 *   command water zone:u8 amount:f64 -> :f64
 *
 * The line of an enum has its members, and its uses by call and position: `Role Guest=0 Staff=1 enrol#2`.
 */
#ifndef MR_WASM_TEXT_H
#define MR_WASM_TEXT_H

#include <stddef.h>

#include "metalraft/machine.h"
#include "wasm_file.h"

/* The signature of the call that a line begins with; NULL if the running machine has none of that name. */
const char *mr_wasm_signature(const metalraft_machine *machine, const char *line);

/* Whether either machine of the file has a call of that name. */
int mr_wasm_file_has_call(const metalraft_machine *machine, const char *line);

static inline int mr_wasm_is_query(const char *signature) { return signature[0] == 'q'; }

/* Encodes a line. Returns whether it names a call, and its arguments fit their types and the buffer. */
int mr_wasm_encode(const metalraft_machine *machine, const char *line, metalraft_buffer *call);

/* Takes a text in pieces. */
typedef struct mr_wasm_printer {
  void (*print)(void *context, const uint8_t *text, uint32_t length);
  void *context;
} mr_wasm_printer;

/* Prints why the arguments of a line do not fit the call that it names. */
void mr_wasm_print_misfit(const metalraft_machine *machine, const char *line, const mr_wasm_printer *out);

int mr_wasm_returns_array(const char *signature);

/* Takes one value off a result, or one item off an array. It prints a record as NAME=VALUE for each field. `out` may be NULL. */
void mr_wasm_print_value(const metalraft_machine *machine, const char *signature, mr_wasm_span *result, const mr_wasm_printer *out);

/* Prints a call's name and its parameters, with or without the members of their enums. */
void mr_wasm_print_usage(const metalraft_machine *machine, const char *signature, int has_members, const mr_wasm_printer *out);

/* Prints the commands and the queries of a typed machine. */
void mr_wasm_print_calls(const metalraft_machine *machine, int has_parameters, const mr_wasm_printer *out);

/* Prints the name of each call, and a comma after it. */
void mr_wasm_print_names(const metalraft_machine *machine, const mr_wasm_printer *out);

#endif
