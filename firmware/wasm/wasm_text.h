/*
 * The calls of a typed machine as text, such as `water 1 2.5`. A call's *signature* is its line in the file:
 *
 *   command water zone:u8 amount:f64 -> :f64
 */
#ifndef MR_WASM_TEXT_H
#define MR_WASM_TEXT_H

#include <stddef.h>

#include "metalraft/machine.h"

/* The signature of the call that a line begins with; NULL if the running machine has none of that name. */
const char *mr_wasm_signature(const metalraft_machine *machine, const char *line);

/* Whether either machine of the file has a call of that name. */
int mr_wasm_file_has_call(const metalraft_machine *machine, const char *line);

static inline int mr_wasm_is_query(const char *signature) { return signature[0] == 'q'; }

/* Encodes a line. Returns whether it names a call, and its arguments fit their types and the buffer. */
int mr_wasm_encode(const metalraft_machine *machine, const char *line, metalraft_buffer *call);

/* Takes a text in pieces. */
typedef void mr_wasm_print(void *context, const uint8_t *text, uint32_t length);

/* Prints a result: one value, or NAME=VALUE for each field. */
void mr_wasm_print_result(const char *signature, const uint8_t *result, uint32_t length, mr_wasm_print *print, void *context);

/* Prints a call's name and its parameters. */
void mr_wasm_print_usage(const char *signature, mr_wasm_print *print, void *context);

/* Prints the name of each call of a typed machine, and a comma after it. */
void mr_wasm_print_names(const metalraft_machine *machine, mr_wasm_print *print, void *context);

#endif
