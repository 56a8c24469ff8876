#include "secrets.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* Reads a file of less than `capacity` bytes. Returns how many; `capacity` if it is longer, 0 if it cannot be read. */
static size_t read_file(const char *path, void *into, size_t capacity) {
  FILE *file = fopen(path, "rb");
  if (file == NULL) return 0;
  setvbuf(file, NULL, _IONBF, 0);
  const size_t length = fread(into, 1, capacity, file);
  fclose(file);
  return length;
}

const char *posix_begin_aead(mr_aead *aead, const mr_flags *options) {
  char keys[MR_AEAD_KEYS_TEXT];
  uint8_t seed[MR_AEAD_KEY];
  errno = 0;
  const size_t length = read_file(options->datagram_key, keys, sizeof keys);
  if (length == 0) return errno == 0 ? "the file is empty" : strerror(errno);
  if (length == sizeof keys) return "the file holds more than two keys";
  keys[length] = '\0';
  if (read_file("/dev/urandom", seed, sizeof seed) != sizeof seed) return "the system has no /dev/urandom";
  return mr_aead_begin(aead, options->plan.id, options->plan.cluster, keys, seed);
}
