/* Random numbers from the seed. In a file of its own, so that a test can supply those of the shared vectors. */
#include <string.h>

#include "bytes.h"
#include "aead_keys.h"

int mr_aead_draw(mr_aead *aead, uint8_t into[MR_AEAD_RANDOM]) {
  uint8_t number[8], hash[AEAD_HASH];
  mr_put_u64(number, ++aead->drawn);
  if (!mr_aead_hmac(aead->seed, number, sizeof number, hash)) return 0;
  memcpy(into, hash, MR_AEAD_RANDOM);
  return 1;
}
