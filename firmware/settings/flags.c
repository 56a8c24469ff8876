#include "flags.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "node.h"
#include "peers.h"

const char mr_flags_usage[] =
    "usage: metalraft-node --id N --cluster N --listen HOST:PORT --flash FILE [options]\n"
    "\n"
    "  --id N                  this node's id, 1 to 4294967295\n"
    "  --cluster N             the cluster's id, the same on all nodes, not 0; a server's log has it as \"cluster\"\n"
    "  --listen HOST:PORT      where its UDP socket is, and where the others find it\n"
    "  --flash FILE            its flash; made if it is not there\n"
    "  --members ID=HOST:PORT,...\n"
    "                          all that the cluster begins with, this node too; its flash keeps them from then on;\n"
    "                          left out at the first start, it waits to be added;\n"
    "                          a server's is followed by ,http=HOST:PORT\n"
    "  --election-timeout MS   1000 unless stated; the heartbeat is a tenth of it\n"
    "  --datagram-key FILE     encrypt datagrams with the key in this file, which all members have\n"
    "  --unsealed-too          with such a key: speak without it to members that have none yet\n"
    "  --format                erases the flash first. Never do that to a member that keeps its id: writes that were\n"
    "                          acknowledged can be lost. Remove it, and add it under an id that was never used\n"
    "\n"
    "Commands come on standard input, a line each (firmware/node/console.h). The node ends when its input does.\n";

/* What a member looks like, and all of them together with the longest ids and addresses. */
#define FORM "ID=HOST:PORT"
#define MEMBERS_TEXT (METALRAFT_BOARD_NODES * (sizeof "4294967295=," + METALRAFT_BOARD_ADDRESS))

/* As MICRO_CAPACITY of the TypeScript hosts, with addresses of names. */
static void set_plan(metalraft_plan *plan) {
  plan->nodes = METALRAFT_BOARD_NODES;
  plan->window_entries = METALRAFT_BOARD_WINDOW_ENTRIES;
  plan->window_bytes = METALRAFT_BOARD_WINDOW_BYTES;
  plan->max_message = MR_NODE_MESSAGE;
  plan->inflight_messages = 8;
  plan->inflight_bytes = 8192;
  plan->uncommitted_bytes = 4096;
  plan->address_bytes = METALRAFT_BOARD_ADDRESS;
  plan->election_timeout = 1000;
  plan->keep_entries = 16;
}

static int complain(const char *name, const char *value, const char *wanted) {
  fprintf(stderr, "metalraft-node: %s is \"%s\", and must be %s\n", name, value, wanted);
  return -1;
}

static int read_number(const char *text, uint64_t least, uint64_t most, uint64_t *number) {
  char *end = NULL;
  errno = 0;
  *number = strtoull(text, &end, text[0] == '0' && (text[1] == 'x' || text[1] == 'X') ? 16 : 10);
  return errno == 0 && text[0] >= '0' && text[0] <= '9' && *end == '\0' && *number >= least && *number <= most ? 0 : -1;
}

/* The --members cannot be used: says why, of the member that it is about. */
static int complain_of(const char *member, const char *why) {
  fprintf(stderr, "metalraft-node: --members has \"%s\": %s\n", member, why);
  return -1;
}

/* Adds a member, "ID=HOST:PORT", after those with lower ids. */
static int add_member(mr_flags *options, const char *text) {
  char id_text[16];
  uint64_t id;
  const char *equals = strchr(text, '=');
  if (equals == NULL || (size_t)(equals - text) >= sizeof id_text) return complain("--members", text, FORM);
  memcpy(id_text, text, (size_t)(equals - text));
  id_text[equals - text] = '\0';
  const size_t length = strlen(equals + 1);
  if (read_number(id_text, 1, UINT32_MAX, &id) != 0 || length == 0) return complain("--members", text, FORM);
  if (length > METALRAFT_BOARD_ADDRESS) {
    return complain_of(text, "its address is longer than METALRAFT_BOARD_ADDRESS (metalraft/sizes.h): build with more");
  }
  if (!mr_peers_is_address(equals + 1)) {
    return complain_of(text, "its address must be HOST:PORT, that of a server HOST:PORT,http=HOST:PORT");
  }
  uint8_t *bytes = (uint8_t *)options->configuration;
  const uint32_t size = METALRAFT_MEMBER_SIZE + (uint32_t)(length + 7) / 8 * 8;
  if (options->configuration_length + size > POSIX_CONFIGURATION) {
    return complain_of(text, "there is no room for so many members (METALRAFT_BOARD_NODES, metalraft/sizes.h)");
  }
  uint32_t at = METALRAFT_CONFIGURATION_SIZE;
  while (at < options->configuration_length && mr_get_u32(bytes + at) < id) {
    at += METALRAFT_MEMBER_SIZE + (bytes[at + METALRAFT_MEMBER_OFFSET_ADDRESS_LENGTH] + 7u) / 8 * 8;
  }
  if (at < options->configuration_length && mr_get_u32(bytes + at) == id) return complain_of(text, "its id is there twice");
  memmove(bytes + at + size, bytes + at, options->configuration_length - at);
  memset(bytes + at, 0, size);
  mr_put_u32(bytes + at, (uint32_t)id);
  bytes[at + METALRAFT_MEMBER_OFFSET_ROLES] = METALRAFT_MEMBER_ROLE_VOTER;
  bytes[at + METALRAFT_MEMBER_OFFSET_ADDRESS_LENGTH] = (uint8_t)length;
  memcpy(bytes + at + METALRAFT_MEMBER_SIZE, equals + 1, length);
  options->configuration_length += size;
  mr_put_u32(bytes, mr_get_u32(bytes) + 1);
  return 0;
}

/* Ends the member at the comma after it; answers where the next begins, or NULL. ",http=HOST:PORT", where a server shows
 * what it has to others, is part of its address. */
static char *cut_member(char *member) {
  for (char *comma = strchr(member, ','); comma != NULL; comma = strchr(comma + 1, ',')) {
    if (strncmp(comma, ",http=", 6) == 0) continue;
    *comma = '\0';
    return comma + 1;
  }
  return NULL;
}

static int add_members(mr_flags *options, const char *value) {
  char text[MEMBERS_TEXT];
  if (strlen(value) >= sizeof text) return complain_of(value, "that is more than all members with the longest addresses take");
  snprintf(text, sizeof text, "%s", value);
  options->configuration_length = METALRAFT_CONFIGURATION_SIZE;
  for (char *member = text, *next; member != NULL; member = next) {
    next = cut_member(member);
    if (add_member(options, member) != 0) return -1;
  }
  return 0;
}

/* Those that are followed by a value. */
static int is_option(const char *name) {
  static const char *const names[] = {"--id",      "--cluster",          "--listen",       "--flash",
                                      "--members", "--election-timeout", "--datagram-key"};
  for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
    if (strcmp(name, names[i]) == 0) return 1;
  }
  return 0;
}

static int read_option(mr_flags *options, const char *name, const char *value) {
  uint64_t number;
  if (strcmp(name, "--listen") == 0) {
    options->listen = value;
  } else if (strcmp(name, "--flash") == 0) {
    options->flash = value;
  } else if (strcmp(name, "--datagram-key") == 0) {
    options->datagram_key = value;
  } else if (strcmp(name, "--members") == 0) {
    return add_members(options, value);
  } else if (strcmp(name, "--id") == 0) {
    if (read_number(value, 1, UINT32_MAX, &number) != 0) return complain(name, value, "from 1 to 4294967295");
    options->plan.id = (uint32_t)number;
  } else if (strcmp(name, "--cluster") == 0) {
    if (read_number(value, 1, UINT64_MAX, &number) != 0) {
      return complain(name, value, "a number from 1 to 2^64 - 1: where a server has a name, take the \"cluster\" of its log");
    }
    options->plan.cluster = number;
  } else {
    if (read_number(value, 20, 3600000, &number) != 0) return complain(name, value, "from 20 to 3600000");
    options->plan.election_timeout = (uint32_t)number;
  }
  return 0;
}

int mr_flags_parse(mr_flags *options, int count, char **arguments) {
  memset(options, 0, sizeof *options);
  set_plan(&options->plan);
  for (int i = 1; i < count; i++) {
    if (strcmp(arguments[i], "--help") == 0 || strcmp(arguments[i], "-h") == 0) return 1;
    if (strcmp(arguments[i], "--format") == 0) {
      options->format = 1;
      continue;
    }
    if (strcmp(arguments[i], "--unsealed-too") == 0) {
      options->unsealed_too = 1;
      continue;
    }
    if (!is_option(arguments[i])) {
      fprintf(stderr, "metalraft-node: unknown option \"%s\"\n\n%s", arguments[i], mr_flags_usage);
      return -1;
    }
    if (i + 1 == count) return complain(arguments[i], "", "followed by a value");
    if (read_option(options, arguments[i], arguments[i + 1]) != 0) return -1;
    i++;
  }
  if (options->plan.id == 0 || options->plan.cluster == 0 || options->listen == NULL || options->flash == NULL) {
    fprintf(stderr, "metalraft-node: --id, --cluster, --listen and --flash are needed\n\n%s", mr_flags_usage);
    return -1;
  }
  if (options->unsealed_too && options->datagram_key == NULL) {
    return complain("--unsealed-too", "", "given together with --datagram-key");
  }
  options->plan.election_jitter = options->plan.election_timeout;
  options->plan.heartbeat = options->plan.election_timeout / 10;
  return 0;
}
