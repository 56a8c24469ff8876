#include "kv_machine.h"

#include <stdio.h>
#include <string.h>

#include "flash_log.h"
#include "metalraft/sizes.h"

#if METALRAFT_CONFIGURATION_SIZE + METALRAFT_BOARD_NODES * (METALRAFT_MEMBER_SIZE + METALRAFT_BOARD_ADDRESS) + \
        MR_KV_IMAGE_BYTES > MR_FLASH_IMAGE_BYTES
#error "the store (MR_KV_BYTES) and the members do not fit a snapshot of MR_FLASH_PIECES * MR_FLASH_PIECE bytes: define more MR_FLASH_PIECES"
#endif

static int32_t start(void *kv) {
  mr_kv_init(kv);
  return 0;
}

static int32_t apply(void *kv, uint64_t index, const uint8_t *command, uint32_t length, metalraft_buffer *result) {
  (void)result;
  return mr_kv_apply(kv, index, command, length);
}

static int32_t query(void *kv, const uint8_t *key, uint32_t key_length, metalraft_buffer *result) {
  const uint8_t *value;
  uint32_t length;
  uint64_t index;
  if (!mr_kv_get(kv, key, key_length, &value, &length, &index)) return MR_KV_ABSENT;
  if (length > result->capacity) return MR_KV_VALUE_TOO_LONG;
  if (length > 0) memcpy(result->bytes, value, length);
  result->length = length;
  return 0;
}

static void snapshot(void *context, metalraft_writer *writer) {
  const mr_kv *kv = context;
  writer->write(writer, kv->image, kv->length);
}

/* Reads over the present state: there is no room for two, and the member stops if this fails. */
static int32_t restore(void *context, metalraft_reader *reader) {
  mr_kv *kv = context;
  if (reader->length > MR_KV_IMAGE_BYTES) return MR_KV_FULL;
  if (reader->read(reader, kv->image, reader->length) != 0) return MR_KV_FOREIGN;
  const int code = mr_kv_restore(kv, kv->image, reader->length);
  return code == MR_KV_REJECTED ? MR_KV_FOREIGN : code;
}

static const char *describe(void *kv, int32_t code) {
  (void)kv;
  return mr_kv_text(code);
}

static int32_t check(void *kv, const uint8_t *command, uint32_t length, const char **hint) {
  static char text[72];
  (void)kv;
  if (mr_kv_is_proposable(command, length)) return 0;
  snprintf(text, sizeof text, "start it with --store-bytes %lu, as much as boards hold", (unsigned long)MR_KV_BYTES);
  *hint = text;
  return MR_KV_OVER_LIMIT;
}

static uint32_t count(void *kv) { return mr_kv_count(kv); }

metalraft_machine mr_kv_machine(mr_kv *kv) {
  return (metalraft_machine){
      .name = METALRAFT_STORE_NAME,
      .max_snapshot_bytes = MR_KV_IMAGE_BYTES,
      .context = kv,
      .start = start,
      .apply = apply,
      .query = query,
      .snapshot = snapshot,
      .restore = restore,
      .describe = describe,
      .check = check,
      .count = count,
  };
}

const mr_kv *mr_kv_of(const metalraft_machine *machine) { return machine->apply == apply ? machine->context : NULL; }

const metalraft_machine *metalraft_store_machine(void) {
  static mr_kv kv;
  static metalraft_machine machine;
  if (machine.name == NULL) machine = mr_kv_machine(&kv);
  return &machine;
}
