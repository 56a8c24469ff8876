/* The two machines, which both count their commands: the versions of counter.ts, and one in C. */
#include <stdio.h>

#include "wasm_text.h"
#include "world.h"

static struct file {
  uint8_t bytes[BOARD_SECTOR * BOARD_SLOT_SECTORS / 2];
  mr_wasm_file machines[2];
  const mr_version *version;
} files[VERSIONS + 1][2];

static void load_file(const char *directory, uint32_t version, int is_rival) {
  char path[4096];
  struct file *file = &files[version][is_rival];
  snprintf(path, sizeof path, "%s/%s-%u.wasm", directory, is_rival ? "rival" : "counter", version);
  FILE *opened = fopen(path, "rb");
  expect(NULL, opened != NULL, "a machine's file is missing: `npm run sim:boards` builds it");
  const uint32_t machines =
      mr_wasm_file_read(file->machines, file->bytes, (uint32_t)fread(file->bytes, 1, sizeof file->bytes, opened));
  fclose(opened);
  expect(NULL, machines > 0, "a file is no machine");
  file->version = &file->machines[machines - 1].version;
}

void load_files(const char *directory) {
  for (uint32_t version = 1; version <= VERSIONS; version++) load_file(directory, version, 0);
  for (uint32_t version = 2; version <= VERSIONS; version++) load_file(directory, version, 1);
}

const mr_version *file_of(uint32_t version, int is_rival) { return files[version][is_rival].version; }

const mr_version *find_file(const uint8_t *sha256) {
  for (uint32_t version = 1; version <= VERSIONS; version++) {
    if (mr_version_is(file_of(version, 0), sha256)) return file_of(version, 0);
    if (mr_version_is(file_of(version, 1), sha256)) return file_of(version, 1);
  }
  return NULL;
}

static uint32_t plain_size(void) { return offsetof(plain_machine, cells) + world.plain_bytes; }

static int32_t plain_start(void *context) {
  memset(context, 0, plain_size());
  return 0;
}

static int32_t plain_query(void *context, const uint8_t *input, uint32_t length, metalraft_buffer *result) {
  (void)input, (void)length;
  for (; result->length < METALRAFT_RESULT_BYTES; result->length += 4) {
    mr_put_u32(result->bytes + result->length, ((const plain_machine *)context)->total);
  }
  return 0;
}

static int32_t plain_apply(void *context, uint64_t index, const uint8_t *command, uint32_t length,
                           metalraft_buffer *result) {
  plain_machine *plain = context;
  if (is_refused_tag(tag_of(command, length))) return 1;
  for (uint32_t i = 0; i < length; i++) plain->cells[(index * 97 + i) % world.plain_bytes] += command[i];
  plain->total++;
  return plain_query(plain, NULL, 0, result);
}

/* Keeps half of the refused commands out of the log. */
static int32_t plain_check(void *context, const uint8_t *command, uint32_t length, const char **hint) {
  (void)context, (void)hint;
  return tag_of(command, length) % 32 == 0;
}

static void plain_snapshot(void *context, metalraft_writer *writer) { writer->write(writer, context, plain_size()); }

static int32_t plain_restore(void *context, metalraft_reader *reader) {
  return reader->length == plain_size() ? reader->read(reader, context, plain_size()) : 1;
}

metalraft_machine machine_of(board *own) {
  const mr_version *image = file_of(own->image, 0);
  if (world.is_typed) return *mr_wasm_machine_init(&own->wasm, image->bytes, image->length);
  return (metalraft_machine){"plain",     plain_size(),   &own->plain,   plain_start,         plain_apply,
                             plain_query, plain_snapshot, plain_restore, .check = plain_check};
}

uint32_t encode_command(board *own, uint32_t tag, uint8_t bytes[MR_NODE_MESSAGE]) {
  const uint32_t padding = 1 + below(world.max_padding);
  char line[300];
  metalraft_buffer command = {bytes, MR_NODE_MESSAGE, 0};
  if (!world.is_typed) {
    mr_put_u32(bytes, tag);
    memset(bytes + 4, (int)tag, padding);
    return 4 + padding;
  }
  if (world.valve_time == 0) snprintf(line, sizeof line, "add %u %0*d", tag, (int)(padding % 256), 0);
  else snprintf(line, sizeof line, "open %u %0*d %u", tag, (int)(padding % 256), 0, world.valve_time);
  expect(own, mr_wasm_encode(&own->machine, line, &command), "a command cannot be encoded");
  return command.length;
}

uint32_t tag_of(const uint8_t *entry, uint32_t length) {
  const uint32_t at = world.is_typed ? METALRAFT_ENVELOPE_BYTES + 4 : 0;
  return length < at + 4 || mr_is_switch(entry, length) ? 0 : mr_get_u32(entry + at);
}

uint32_t query(board *own, const char *name) {
  uint8_t bytes[METALRAFT_RESULT_BYTES];
  metalraft_buffer buffer = {bytes, sizeof bytes, 0};
  expect(own, !world.is_typed || mr_wasm_encode(&own->machine, name, &buffer), "a query cannot be encoded");
  expect(own, mr_node_query(&own->node, bytes, buffer.length, &buffer) == 0, "a query fails");
  return mr_get_u32(bytes);
}
