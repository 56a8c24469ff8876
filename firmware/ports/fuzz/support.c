#include "support.h"

#include <string.h>

#define FILES 4u
#define SECTORS 24u

static mr_wasm_machine machines[CLUSTER_BOARDS + 1];
static mr_wasm_span chosen;

uint32_t fuzz_take(fuzz_input *input, unsigned bytes) {
  uint32_t number = 0;
  for (unsigned i = 0; i < bytes && input->length > 0; i++, input->length--) number |= (uint32_t)*input->bytes++ << 8 * i;
  return number;
}

uint32_t fuzz_edit(fuzz_input *input, uint8_t *buffer, uint32_t capacity) {
  uint32_t at = fuzz_take(input, 2) % capacity;
  for (uint32_t count = fuzz_take(input, 1); count > 0 && at < capacity && input->length > 0; count--) {
    buffer[at++] = (uint8_t)fuzz_take(input, 1);
  }
  return at;
}

uint8_t *fuzz_copy(const uint8_t *bytes, size_t length) { return memcpy(malloc(length), bytes, length); }

void fuzz_expect(int holds, const char *flaw) {
  if (holds) return;
  fprintf(stderr, "%s\n", flaw);
  abort();
}

mr_wasm_span fuzz_file(uint32_t choice) {
  static const char *const names[FILES] = {"machines/door.wasm", "machines/kinds.wasm", "machines/tally-2.wasm", "machines/thermostat.wasm"};
  static uint8_t bytes[FILES][65536];
  static uint32_t lengths[FILES];
  const uint32_t at = choice % FILES;
  if (lengths[at] == 0) {
    FILE *file = fopen(names[at], "rb");
    fuzz_expect(file != NULL, "a machine is missing: run the target in build/firmware");
    lengths[at] = (uint32_t)fread(bytes[at], 1, sizeof bytes[at], file);
    fclose(file);
  }
  return (mr_wasm_span){bytes[at], lengths[at]};
}

static metalraft_machine machine_of(uint32_t id) { return *mr_wasm_machine_init(&machines[id], chosen.bytes, chosen.length); }

static void ignore_line(uint32_t id, const char *line) { (void)id, (void)line; }

void fuzz_open(uint32_t boards, uint32_t choice, const char *key, cluster_tap *tap) {
  cluster_open();
  cluster_log_to(ignore_line);
  cluster_aead(key);
  cluster_listen(tap);
  if (choice % (FILES + 1) != FILES) {
    chosen = fuzz_file(choice % (FILES + 1));
    cluster_run(machine_of);
  }
  for (uint32_t id = 1; id <= boards; id++) {
    cluster_fit_slots(id, CLUSTER_SLOT_SECTORS);
    cluster_start(id, boards, SECTORS);
  }
  for (uint32_t beats = 0; cluster_board(boards)->core.state->applied == 0; beats++) {
    fuzz_expect(beats < 1000, "the boards elect no leader");
    cluster_pass();
    cluster_settle();
  }
}

static void send_nothing(void *context, uint32_t to, const uint8_t *bytes, uint32_t length) {
  (void)context, (void)to, (void)bytes, (void)length;
}

static void move_nobody(void *context, uint32_t member) { (void)context, (void)member; }

void fuzz_isolate(uint32_t boards) {
  cluster_listen(NULL);
  for (uint32_t id = 1; id <= boards; id++) {
    mr_platform *platform = (mr_platform *)cluster_board(id)->platform;
    platform->send = platform->broadcast = send_nothing;
    platform->move = move_nobody;
  }
}

int fuzz_tick(uint32_t id) {
  int32_t wait = 0;
  for (unsigned ticks = 0; ticks < 8 && wait == 0; ticks++) wait = mr_node_tick(cluster_board(id));
  return wait >= 0;
}
