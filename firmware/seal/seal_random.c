/* Random numbers from the seed. In a file of its own, so that a test can supply those of the shared vectors. */
#include <string.h>

#include "bytes.h"
#include "seal_keys.h"

int mr_seal_draw(mr_seal *seal, uint8_t into[MR_SEAL_RANDOM]) {
  uint8_t number[8], hash[SEAL_HASH];
  mr_put_u64(number, ++seal->drawn);
  if (!mr_seal_hmac(seal->seed, number, sizeof number, hash)) return 0;
  memcpy(into, hash, MR_SEAL_RANDOM);
  return 1;
}
