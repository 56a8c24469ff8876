#include "stream.h"

#include "digest.h"

#include <string.h>

void stream_break(metalraft_remote *remote) {
  remote->is_over = 1;
  remote->is_broken = 1;
}

/* Reads 1 to `capacity` bytes; 0 when there will be no more. */
static uint32_t read_some(metalraft_remote *remote, uint8_t *into, uint32_t capacity) {
  int32_t length = remote->stream->read(remote->stream->context, into, capacity);
  if (length > 0 && (uint32_t)length <= capacity) return (uint32_t)length;
  remote->is_over = 1;
  if (length != 0) remote->is_broken = 1;
  return 0;
}

/* Takes at least one byte and at most `length`, past the buffer when that spares a copy; 0 at the end. */
static uint32_t take_some(metalraft_remote *remote, uint8_t *into, uint32_t length) {
  if (remote->in_start == remote->in_end) {
    if (length >= sizeof remote->in) return read_some(remote, into, length);
    remote->in_start = 0;
    remote->in_end = read_some(remote, remote->in, sizeof remote->in);
  }
  uint32_t there = remote->in_end - remote->in_start;
  uint32_t taken = there < length ? there : length;
  memcpy(into, remote->in + remote->in_start, taken);
  remote->in_start += taken;
  return taken;
}

void stream_take(metalraft_remote *remote, void *into, uint32_t length) {
  uint8_t *bytes = into;
  uint32_t done = 0;
  while (done < length && !remote->is_over) done += take_some(remote, bytes + done, length - done);
  if (done < length) memset(bytes + done, 0, length - done);
}

void stream_skip(metalraft_remote *remote, uint32_t length) {
  uint8_t bytes[64];
  for (uint32_t rest = length; rest > 0 && !remote->is_over;) {
    uint32_t part = rest < sizeof bytes ? rest : (uint32_t)sizeof bytes;
    stream_take(remote, bytes, part);
    rest -= part;
  }
}

frame stream_take_frame(metalraft_remote *remote) {
  uint32_t words[2];
  stream_take(remote, words, FRAME_HEADER);
  frame taken = {words[0], words[1] & 0xffff, words[1] >> 16};
  return taken;
}

/* Bytes from `length` to the next multiple of FRAME_ALIGNMENT. */
static uint32_t gap_after(uint32_t length) {
  return (FRAME_ALIGNMENT - length % FRAME_ALIGNMENT) % FRAME_ALIGNMENT;
}

void stream_take_padding(metalraft_remote *remote, uint32_t length) {
  stream_skip(remote, gap_after(length));
}

static void write_all(metalraft_remote *remote, const uint8_t *bytes, uint32_t length) {
  if (remote->is_over || length == 0) return;
  if (remote->stream->write(remote->stream->context, bytes, length) != 0) stream_break(remote);
}

void stream_send(metalraft_remote *remote) {
  write_all(remote, remote->out, remote->out_end);
  remote->out_end = 0;
}

void stream_put(metalraft_remote *remote, const void *bytes, uint32_t length) {
  if (remote->is_taping) {
    digest_add(&remote->tape, bytes, length);
    return;
  }
  if (length > sizeof remote->out - remote->out_end) stream_send(remote);
  if (length > sizeof remote->out) {
    write_all(remote, bytes, length);
    return;
  }
  if (length > 0) memcpy(remote->out + remote->out_end, bytes, length);
  remote->out_end += length;
}

void stream_put_frame(metalraft_remote *remote, uint32_t length, uint32_t kind, uint32_t node) {
  uint32_t words[2] = {length, kind | node << 16};
  stream_put(remote, words, FRAME_HEADER);
}

void stream_put_padding(metalraft_remote *remote, uint32_t length) {
  static const uint8_t zeroes[FRAME_ALIGNMENT];
  stream_put(remote, zeroes, gap_after(length));
}
