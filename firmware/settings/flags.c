#include "flags.h"

#include <stdio.h>
#include <string.h>

const char mr_flags_usage[] =
    "usage: metalraft-node --id N --cluster N --listen HOST:PORT --flash FILE [options]\n"
    "\n"
    "  --id N                  this node's id, 1 to 4294967295\n"
    "  --cluster N             the cluster's id, the same on all nodes, not 0; a server's log has it as \"cluster\"\n"
    "  --listen HOST:PORT      where its UDP socket is, and where the others find it\n"
    "  --flash FILE            its flash; made if it is not there; deployed machines are in FILE.slots\n"
    "  --members ID=HOST:PORT,...\n"
    "                          all that the cluster begins with, this node too; its flash keeps them from then on;\n"
    "                          left out at the first start, it waits to be added;\n"
    "                          at later starts, the addresses override those in its flash;\n"
    "                          a server's is followed by ,http=HOST:PORT\n"
    "  --machine FILE          run this file from `metalraft machine build`, and not the key-value store\n"
    "  --election-timeout MS   1000 unless stated; the heartbeat is a tenth of it\n"
    "  --datagram-key FILE     encrypt datagrams with the key in this file, which all members have\n"
    "  --unsealed-too          accept unencrypted datagrams, which anyone can send; beyond loopback, a node\n"
    "                          needs this or a key\n"
    "  --format                erases the flash first. Never do that to a member that keeps its id: writes that were\n"
    "                          acknowledged can be lost. Remove it, and add it under an id that was never used\n"
    "\n"
    "Commands come on standard input, a line each (firmware/console/console.h). The node ends when its input does.\n";

static int complain(const char *name, const char *value, const char *wanted) {
  fprintf(stderr, "metalraft-node: %s is \"%s\", and must be %s\n", name, value, wanted);
  return -1;
}

/* Any other name may come to mean any address. */
static int is_loopback(const char *address) {
  const int is_numeric = address[strspn(address, "0123456789.")] == ':';
  return (is_numeric && strncmp(address, "127.", 4) == 0) || strncmp(address, "localhost:", 10) == 0;
}

static int takes_value(const char *name) {
  static const char *const names[] = {"--id",      "--cluster", "--listen",           "--flash",
                                      "--members", "--machine", "--election-timeout", "--datagram-key"};
  for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
    if (strcmp(name, names[i]) == 0) return 1;
  }
  return 0;
}

static int parse_members(mr_flags *flags, const char *value) {
  char problem[MR_MEMBERS_PROBLEM];
  if (mr_members_parse(&flags->members, value, problem) == 0) return 0;
  fprintf(stderr, "metalraft-node: --members %s\n", problem);
  return -1;
}

static int parse_value(mr_flags *flags, const char *name, const char *value) {
  uint64_t number;
  if (strcmp(name, "--listen") == 0) {
    flags->listen = value;
  } else if (strcmp(name, "--flash") == 0) {
    flags->flash = value;
  } else if (strcmp(name, "--datagram-key") == 0) {
    flags->datagram_key = value;
  } else if (strcmp(name, "--machine") == 0) {
    flags->machine = value;
  } else if (strcmp(name, "--members") == 0) {
    return parse_members(flags, value);
  } else if (strcmp(name, "--id") == 0) {
    if (!mr_number_parse(value, 1, UINT32_MAX, &number)) return complain(name, value, "from 1 to 4294967295");
    flags->plan.id = (uint32_t)number;
  } else if (strcmp(name, "--cluster") == 0) {
    if (!mr_number_parse(value, 1, UINT64_MAX, &flags->plan.cluster)) {
      return complain(name, value, "a number from 1 to 2^64 - 1: where a server has a name, take the \"cluster\" of its log");
    }
  } else {
    if (!mr_number_parse(value, MR_MIN_ELECTION_TIMEOUT, MR_MAX_ELECTION_TIMEOUT, &number)) {
      return complain(name, value, "from 20 to 3600000");
    }
    flags->plan.election_timeout = (uint32_t)number;
  }
  return 0;
}

int mr_flags_parse(mr_flags *flags, int count, char **arguments) {
  memset(flags, 0, sizeof *flags);
  flags->plan.election_timeout = MR_DEFAULT_ELECTION_TIMEOUT;
  for (int i = 1; i < count; i++) {
    const char *name = arguments[i];
    if (strcmp(name, "--help") == 0 || strcmp(name, "-h") == 0) return 1;
    if (strcmp(name, "--format") == 0) {
      flags->format = 1;
    } else if (strcmp(name, "--unsealed-too") == 0) {
      flags->unsealed_too = 1;
    } else if (!takes_value(name)) {
      fprintf(stderr, "metalraft-node: unknown option \"%s\"\n\n%s", name, mr_flags_usage);
      return -1;
    } else if (++i == count) {
      return complain(name, "", "followed by a value");
    } else if (parse_value(flags, name, arguments[i]) != 0) {
      return -1;
    }
  }
  if (flags->plan.id == 0 || flags->plan.cluster == 0 || flags->listen == NULL || flags->flash == NULL) {
    fprintf(stderr, "metalraft-node: --id, --cluster, --listen and --flash are needed\n\n%s", mr_flags_usage);
    return -1;
  }
  if (flags->datagram_key == NULL && is_loopback(flags->listen)) flags->unsealed_too = 1;
  if (flags->datagram_key == NULL && !flags->unsealed_too) {
    fprintf(stderr, "metalraft-node: anyone who reaches %s could command this node: give --datagram-key, or --unsealed-too\n",
            flags->listen);
    return -1;
  }
  flags->plan = mr_board_plan(flags->plan.cluster, flags->plan.id, flags->plan.election_timeout);
  return 0;
}
