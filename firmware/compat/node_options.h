/* Deprecated: the flags of 0.1.0, on top of settings/flags.h. */
#ifndef POSIX_NODE_OPTIONS_H
#define POSIX_NODE_OPTIONS_H

#include <string.h>

#include "flags.h"

#define POSIX_CONFIGURATION MR_MEMBERS_BYTES
#define posix_node_usage mr_flags_usage

typedef struct posix_node_options {
  metalraft_plan plan;
  const char *listen;
  const char *flash;
  int format;
  const char *datagram_key;
  int unsealed_too;
  uint64_t configuration[POSIX_CONFIGURATION / 8];
  uint32_t configuration_length;
} posix_node_options;

static inline int posix_read_node_options(posix_node_options *options, int count, char **arguments) {
  mr_flags flags;
  const int result = mr_flags_parse(&flags, count, arguments);
  *options = (posix_node_options){
      flags.plan, flags.listen, flags.flash, flags.format, flags.datagram_key, flags.unsealed_too, {0}, flags.members.length,
  };
  memcpy(options->configuration, flags.members.words, sizeof options->configuration);
  return result;
}

#endif
