#include "wasm_file.h"

#include <string.h>

#include "bytes.h"

#define PREFIX "metalraft."
#define PREFIX_BYTES (sizeof PREFIX - 1)
#define MODULE_HEAD_BYTES 8u
#define MAX_STATE_BYTES (16384u - MR_WASM_STATE)

/* Takes bytes off the front; none if there are too few, and then nothing is left. */
static mr_wasm_span take(mr_wasm_span *from, uint32_t length) {
  if (length > from->length) from->length = length = 0;
  const mr_wasm_span taken = {from->bytes, length};
  from->bytes += length;
  from->length -= length;
  return taken;
}

/* Takes bytes that follow their length in LEB128. */
static mr_wasm_span take_sized(mr_wasm_span *from) {
  uint32_t length = 0;
  for (uint32_t shift = 0; shift < 32 && from->length > 0; shift += 7) {
    const uint8_t byte = *take(from, 1).bytes;
    length |= (uint32_t)(byte & 0x7f) << shift;
    if (byte < 0x80) break;
  }
  return take(from, length);
}

static int is_named(mr_wasm_span name, const char *wanted) {
  return name.length == PREFIX_BYTES + strlen(wanted) && memcmp(name.bytes, PREFIX, PREFIX_BYTES) == 0 &&
         memcmp(name.bytes + PREFIX_BYTES, wanted, strlen(wanted)) == 0;
}

static void digest(mr_wasm_span span, uint8_t sha256[MR_SHA256_BYTES]) {
  mr_sha256 hash;
  mr_sha256_begin(&hash);
  mr_sha256_update(&hash, span.bytes, span.length);
  mr_sha256_finish(&hash, sha256);
}

static int has_checksum(mr_wasm_span span, mr_wasm_span checksum) {
  uint8_t sha256[MR_SHA256_BYTES];
  digest(span, sha256);
  return checksum.length == sizeof sha256 && memcmp(checksum.bytes, sha256, sizeof sha256) == 0;
}

/* Takes a text off the front, if it is there. */
static int take_text(mr_wasm_span *from, const char *text) {
  const uint32_t length = (uint32_t)strlen(text);
  return from->length >= length && memcmp(from->bytes, text, length) == 0 && take(from, length).length == length;
}

/* Takes up to eight digits off the front. */
static uint32_t take_number(mr_wasm_span *from, uint32_t base) {
  static const char digits[] = "0123456789abcdef";
  uint32_t number = 0;
  for (unsigned count = 0; count < 8 && from->length > 0; count++) {
    const char *digit = memchr(digits, *from->bytes, base);
    if (digit == NULL) break;
    number = number * base + (uint32_t)(digit - digits);
    take(from, 1);
  }
  return number;
}

/* Boards read only the fields before the variables in the schema's JSON. */
static void read_schema(mr_wasm_file *file, mr_wasm_span json) {
  if (take_text(&json, "{\"version\":")) file->version.number = take_number(&json, 10);
  if (take_text(&json, ",\"origin\":\"")) file->version.lineage = take_number(&json, 16);
  while (json.length > 0 && !take_text(&json, "\"timers\":[")) take(&json, 1);
  uint32_t quotes = 0;
  while (json.length > 0 && *json.bytes != ']') quotes += *take(&json, 1).bytes == '"';
  file->timer_count = quotes / 2;
}

static uint32_t requested_stack(mr_wasm_span notes) {
  uint32_t key;
  for (const char *text; (text = mr_wasm_next_row(&notes, &key)) != NULL;) {
    mr_wasm_span row = {(const uint8_t *)text, (uint32_t)strlen(text)};
    const uint32_t bytes = take_text(&row, "stack ") ? take_number(&row, 10) : 0;
    if (bytes > 0) return bytes;
  }
  return 0;
}

static void set_identity(mr_wasm_file *file, const uint8_t sha256[MR_SHA256_BYTES]) {
  mr_version *version = &file->version;
  memcpy(version->sha256, sha256, MR_SHA256_BYTES);
  version->snapshot_bytes = MR_SHA256_BYTES + file->state_bytes;
  version->slot = MR_SLOTS;
  if (version->number > 1) return;
  version->number = 1;
  for (unsigned i = 0; i < 4; i++) version->lineage = version->lineage << 8 | sha256[i];
}

/* Whether each row has the key of its text. */
static int is_intact(mr_wasm_span table) {
  uint8_t sha256[MR_SHA256_BYTES];
  uint32_t key;
  for (const char *text; (text = mr_wasm_next_row(&table, &key)) != NULL;) {
    digest((mr_wasm_span){(const uint8_t *)text, (uint32_t)strlen(text)}, sha256);
    if (key != (mr_get_u32(sha256) >> 2 | 1u << 30)) return 0;
  }
  return table.length == 0;
}

void mr_wasm_identity(mr_wasm_span file, uint8_t sha256[MR_SHA256_BYTES]) {
  mr_wasm_span rest = file;
  mr_sha256 hash;
  mr_sha256_begin(&hash);
  for (take(&rest, MODULE_HEAD_BYTES); rest.length > 0;) {
    const uint8_t *start = take(&rest, 1).bytes;
    mr_wasm_span content = take_sized(&rest);
    if (*start != 0 || !is_named(take_sized(&content), "notes")) continue;
    if (!is_intact(content)) break;
    mr_sha256_update(&hash, file.bytes, (uint32_t)(start - file.bytes));
    file = rest;
    break;
  }
  mr_sha256_update(&hash, file.bytes, file.length);
  mr_sha256_finish(&hash, sha256);
}

/* Returns whether it is a machine. */
static int read_sections(mr_wasm_file *file, mr_wasm_span rest, mr_wasm_span *previous) {
  mr_wasm_span checksum = {NULL, 0};
  memset(file, 0, sizeof *file);
  file->module = take(&rest, MODULE_HEAD_BYTES);
  while (rest.length > 0) {
    const int is_custom = *take(&rest, 1).bytes == 0;
    mr_wasm_span content = take_sized(&rest);
    if (!is_custom) {
      file->module.length = (uint32_t)(rest.bytes - file->module.bytes);
      continue;
    }
    const mr_wasm_span name = take_sized(&content);
    if (is_named(name, "notes")) file->enums = content;
    if (is_named(name, "calls")) file->calls = content;
    if (is_named(name, "texts")) file->texts = content;
    if (is_named(name, "copies")) file->copies = content;
    if (is_named(name, "schema")) read_schema(file, content);
    if (is_named(name, "checksum")) checksum = content;
    if (is_named(name, "previous")) {
      if (!has_checksum(content, checksum)) return 0;
      *previous = content;
    }
    if (is_named(name, "state") && content.length == 4) file->state_bytes = mr_get_u32(content.bytes);
    if (is_named(name, "machine") && content.length == 8 && rest.length == 0) {
      file->format = mr_get_u32(content.bytes);
      file->memory_bytes = mr_get_u32(content.bytes + 4);
    }
  }
  if (file->format == 1) file->state_bytes = file->memory_bytes - MR_WASM_STATE;
  return file->format >= 1 && file->format <= MR_WASM_DATE_FORMAT && file->state_bytes > 0 &&
         file->state_bytes <= MAX_STATE_BYTES && MR_WASM_STATE + file->state_bytes <= file->memory_bytes;
}

uint32_t mr_wasm_file_read(mr_wasm_file files[2], const uint8_t *bytes, uint32_t length) {
  const mr_wasm_span whole = {bytes, length};
  mr_wasm_span previous = {NULL, 0};
  uint8_t sha256[MR_SHA256_BYTES];
  if (bytes == NULL || !read_sections(&files[0], whole, &previous)) return 0;
  mr_wasm_identity(whole, sha256);
  set_identity(&files[0], sha256);
  files[0].version.bytes = bytes;
  files[0].version.length = length;
  files[0].stack_bytes = requested_stack(files[0].enums);
  if (previous.length == 0) return 1;
  files[1] = files[0];
  files[1].version.previous = &files[0].version;
  const mr_wasm_span previous_sha256 = take(&previous, MR_SHA256_BYTES);
  if (!read_sections(&files[0], previous, &previous)) return 0;
  set_identity(&files[0], previous_sha256.bytes);
  files[0].stack_bytes = files[1].stack_bytes;
  return 2;
}

const char *mr_wasm_next_row(mr_wasm_span *table, uint32_t *key) {
  if (table->length <= 4 || table->bytes[table->length - 1] != 0) return NULL;
  *key = mr_get_u32(take(table, 4).bytes);
  return (const char *)take(table, (uint32_t)strlen((const char *)table->bytes) + 1).bytes;
}

const char *mr_wasm_find_row(mr_wasm_span table, uint32_t key) {
  uint32_t found = 0;
  const char *text;
  do text = mr_wasm_next_row(&table, &found);
  while (text != NULL && found != key);
  return text;
}
