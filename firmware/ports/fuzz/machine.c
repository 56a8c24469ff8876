/* A machine's file with edited sections. It is refused, or its calls, its snapshot and its migration run. The code stays, as WAMR checks that. */
#include <string.h>

#include "bytes.h"
#include "support.h"
#include "wasm_text.h"

static void discard_snapshot(metalraft_writer *writer, const void *bytes, uint32_t length) {
  (void)writer;
  free(fuzz_copy(bytes, length));
}

static void discard_text(void *context, const uint8_t *text, uint32_t length) {
  (void)context;
  free(fuzz_copy(text, length));
}

/* Makes each call of the running machine, with as many arguments "1" as it takes. */
static void call_all(mr_wasm_machine *wasm, uint64_t *index) {
  const metalraft_machine *machine = &wasm->machine;
  const mr_wasm_printer out = {discard_text, NULL};
  mr_wasm_span table = wasm->running->calls;
  uint32_t key;
  mr_wasm_print_calls(machine, 1, &out);
  for (const char *row; (row = mr_wasm_next_row(&table, &key)) != NULL;) {
    uint8_t entry[METALRAFT_ENVELOPE_BYTES + 128] = {0}, bytes[4096];
    metalraft_buffer call = {entry + METALRAFT_ENVELOPE_BYTES, 128, 0}, result = {bytes, sizeof bytes, 0};
    char line[96] = "";
    if (sscanf(row, "%*s %40s", line) != 1 || mr_wasm_signature(machine, line) == NULL) continue;
    mr_wasm_print_misfit(machine, line, &out);
    while (!mr_wasm_encode(machine, line, &call) && strlen(line) < 80) strcat(line, " 1");
    mr_put_u32(entry, METALRAFT_ENVELOPE_MAGIC);
    const int32_t code = mr_wasm_is_query(row) ? machine->query(wasm, call.bytes, call.length, &result)
                                               : machine->apply(wasm, ++*index, entry, METALRAFT_ENVELOPE_BYTES + call.length, &result);
    if (code < 0) return;
    if (code > 0) machine->describe(wasm, code);
    uint8_t *copy = fuzz_copy(bytes, result.length);
    mr_wasm_span value = {copy, result.length};
    if (code == 0) mr_wasm_print_value(machine, row, &value, &out);
    free(copy);
  }
}

static void run(const uint8_t *bytes, uint32_t length) {
  static mr_wasm_machine wasm;
  uint8_t entry[METALRAFT_SWITCH_BYTES], room[METALRAFT_RESULT_BYTES];
  metalraft_buffer result = {room, sizeof room, 0};
  metalraft_writer writer = {discard_snapshot};
  uint64_t index = 0;
  const metalraft_machine *machine = mr_wasm_machine_init(&wasm, bytes, length);
  cluster_open();
  if (machine->start(&wasm) == 0) {
    call_all(&wasm, &index);
    machine->snapshot(&wasm, &writer);
    const int switches = wasm.status.next != NULL && wasm.extension.rehearse(&wasm, ++index, entry) == 0;
    if (switches && machine->apply(&wasm, index, entry, sizeof entry, &result) == 0) call_all(&wasm, &index);
  }
  machine->stop(&wasm);
  cluster_close();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
  fuzz_input input = {data, size};
  mr_wasm_file files[2];
  mr_wasm_file_read(files, data, (uint32_t)size);
  const mr_wasm_span sample = fuzz_file(fuzz_take(&input, 1));
  const uint32_t code = files[mr_wasm_file_read(files, sample.bytes, sample.length) - 1].module.length;
  uint8_t *bytes = fuzz_copy(sample.bytes, sample.length);
  while (input.length > 0) fuzz_edit(&input, bytes + code, sample.length - code);
  run(bytes, sample.length);
  free(bytes);
  return 0;
}
