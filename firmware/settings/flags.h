/* The flags of a node that runs as a process or on the emulated board. */
#ifndef MR_FLAGS_H
#define MR_FLAGS_H

#include "settings.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct mr_flags {
  metalraft_plan plan;
  mr_members members;
  const char *listen;
  const char *flash;
  int format;
  /* The files of the cluster's key and of a .wasm machine; NULL where there is none. */
  const char *datagram_key;
  const char *machine;
  int unsealed_too;
} mr_flags;

extern const char mr_flags_usage[];

/* Returns 0; -1 after it has written the problem to standard error; 1 if help is wanted. */
int mr_flags_parse(mr_flags *flags, int count, char **arguments);

#ifdef __cplusplus
}
#endif

#endif
