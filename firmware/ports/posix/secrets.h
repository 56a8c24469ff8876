/* The key of a cluster whose datagrams are sealed, from a file, and randomness from the system. */
#ifndef POSIX_SECRETS_H
#define POSIX_SECRETS_H

#include "flags.h"
#include "aead.h"

/* Begins with the keys that the options name. Returns NULL, or what is wrong. */
const char *posix_begin_aead(mr_aead *aead, const mr_flags *options);

#endif
