/*
 * Commands for people and tests, a line each. Each gets one line in response, once its outcome is known:
 *
 *   status                {"id":1,"role":"LEADER",...}
 *   members               1 voter 127.0.0.1:7001, 2 ...
 *   transfer ID           ok, or refused: REASON
 *   add ID ADDRESS        likewise: a learner, which becomes a voter once it holds the log
 *   learner ID ADDRESS    likewise: a learner, which stays one
 *   remove ID             likewise
 *   join ADDRESS [OWN]    ok, refused: REASON, or unknown: asks the cluster of the member at ADDRESS to add this node
 *   join                  likewise, with a member that a search of the local network finds; it needs a key
 *   create [OWN]          likewise: makes this node a cluster of one, unless it has a log or a search finds a member
 *
 * With the key-value store:
 *
 *   put KEY VALUE         ok INDEX, refused: REASON, or unknown
 *   delete KEY            likewise
 *   get KEY               value INDEX VALUE, none, or refused: REASON; linearizable
 *   local KEY             likewise, as this node has it
 *
 * With a typed .wasm machine:
 *
 *   NAME ARGUMENTS        a command or a query, with the responses below. It may follow propose, query or local
 *   help [NAME]           the calls and their parameters
 *   cluster LINE          a line of the first list, whose word is also a call of the machine
 *
 * With any other machine:
 *
 *   propose TEXT          ok INDEX RESULT, refused: REASON, or unknown
 *   query TEXT            value RESULT, or refused: REASON; linearizable
 *   local TEXT            likewise, as this node has it
 *
 * A line may begin with "#TAG ", and then its response does too. Control characters in a value or a result are shown as \xNN.
 */
#ifndef MR_CONSOLE_H
#define MR_CONSOLE_H

#include "node.h"

#ifdef __cplusplus
extern "C" {
#endif

#define MR_CONSOLE_LINE 512u
#define MR_CONSOLE_TAG 16u
/* The longest response: a value that a line can set, after "value INDEX ". */
#define MR_CONSOLE_RESPONSE (MR_CONSOLE_LINE + 32u)
/* Bytes of the longest key of `get` or text of `query`, with the closing 0: it is kept until the leader has confirmed the read. */
#define MR_CONSOLE_KEY 64u

typedef struct mr_console mr_console;

/* A line whose outcome is not known yet. Free if `console` is NULL. */
typedef struct mr_console_request {
  mr_console *console;
  /* Of a typed command, for its result; otherwise NULL. */
  const char *signature;
  char tag[MR_CONSOLE_TAG];
  char key[MR_CONSOLE_KEY];
} mr_console_request;

/* RAM: 0.7 KiB, and 1.7 KiB of stack. */
struct mr_console {
  mr_node *node;
  /* Takes a response, which has no line end. */
  void (*print)(void *context, const char *line);
  void *context;
  /* The address of this node for a `join` or `create` that names none; NULL if it is not known. */
  const char *own_address;
  mr_console_request requests[MR_NODE_PENDING];
};

void mr_console_init(mr_console *console, mr_node *node, void (*print)(void *context, const char *line), void *context);

/* Carries out a line, which it changes. */
void mr_console_line(mr_console *console, char *line);

#ifdef __cplusplus
}
#endif

#endif
