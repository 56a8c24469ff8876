/* A machine in C: a counter. The command "up" adds one; every command and query returns the count as text. */
#include <stdio.h>
#include <string.h>

#include "metalraft/machine.h"

static uint32_t count;

static int32_t start(void *context) {
  (void)context;
  count = 0;
  return 0;
}

static int32_t query(void *context, const uint8_t *input, uint32_t length, metalraft_buffer *result) {
  (void)context, (void)input, (void)length;
  const int bytes = snprintf((char *)result->bytes, result->capacity, "%lu", (unsigned long)count);
  if ((uint32_t)bytes >= result->capacity) return 1;
  result->length = (uint32_t)bytes;
  return 0;
}

static int32_t apply(void *context, uint64_t index, const uint8_t *command, uint32_t length, metalraft_buffer *result) {
  (void)index;
  if (length != 2 || memcmp(command, "up", 2) != 0) return 1;
  count++;
  return query(context, NULL, 0, result);
}

static void snapshot(void *context, metalraft_writer *writer) {
  (void)context;
  writer->write(writer, &count, sizeof count);
}

static int32_t restore(void *context, metalraft_reader *reader) {
  (void)context;
  return reader->length == sizeof count ? reader->read(reader, &count, sizeof count) : -1;
}

const metalraft_machine *metalraft_app_machine(void) {
  static const metalraft_machine counter = {
      .name = "counter 1",
      .max_snapshot_bytes = sizeof count,
      .start = start,
      .apply = apply,
      .query = query,
      .snapshot = snapshot,
      .restore = restore,
  };
  return &counter;
}
