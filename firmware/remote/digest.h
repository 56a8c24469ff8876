/* The digest that remote mode compares engines by: that of sim/base/digest.ts, two lanes of 32 bits. Not cryptographic. */
#ifndef METALRAFT_REMOTE_DIGEST_H
#define METALRAFT_REMOTE_DIGEST_H

#include "metalraft/remote.h"

void digest_begin(metalraft_remote_digest *digest);
void digest_add(metalraft_remote_digest *digest, const void *bytes, uint32_t length);

#endif
