/*
 * MetalRaft for ESP-IDF: one member of a cluster that replicates a state machine (metalraft/machine.h).
 *
 * The member runs on a thread of its own, keeps its log in a partition, and speaks UDP. The application keeps app_main,
 * the network and the console. Any task may call these functions, but no interrupt. Calls that ask the cluster block
 * for at most five election timeouts or five seconds, whichever is longer.
 *
 *   metalraft_replica_config config = METALRAFT_REPLICA_CONFIG_DEFAULT();
 *   config.machine = metalraft_configured_machine();
 *   config.id = stored_id;
 *   config.key = cluster_key;
 *   const char *problem = metalraft_replica_start(&config);
 *
 *   metalraft_reply reply = {0};
 *   if (metalraft_replica_propose("set 21.5", 8, &reply) != METALRAFT_DONE) puts(reply.reason);
 */
#ifndef METALRAFT_H
#define METALRAFT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "metalraft/machine.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The texts are read during metalraft_replica_start only. */
typedef struct metalraft_replica_config {
  /* It must outlive the member. */
  const metalraft_machine *machine;
  /* Not 0, and another one on each member. The id of a member that has lost its log must never be used again. */
  uint32_t id;
  /* Not 0, and the same on all members. */
  uint64_t cluster;
  /* The initial members, "ID=HOST:PORT,...", the same text on all of them. NULL or empty for a member that joins later.
   * At later starts, the addresses override those of the log. */
  const char *members;
  /* The cluster's key for datagrams, 64 hexadecimal digits; or two keys with a space between. A member needs it, or `unsealed_too`. */
  const char *key;
  /* Accept plain datagrams, so that anyone in the network can command this member, and send them to members without the key. */
  bool unsealed_too;
  uint16_t port;
  /* In ms. The heartbeat is a tenth of it. */
  uint32_t election_timeout;
  /* The label of the log's partition, of type data and subtype undefined. */
  const char *partition;

  /*
   * Each may be NULL. They run on the member's thread, and delay the member for as long as they take. They may make local queries
   * and stop the member; other calls are refused there.
   */

  /*
   * This member's copy of the state has changed, up to this index. Several commands may make one call. It also reports old states:
   * that of the last snapshot after a start, and each one on the way while the member catches up. So do not switch a relay here.
   * Use a linearizable query and a timeout, as docs/guide/firmware.md shows.
   */
  void (*on_change)(void *context, uint64_t index);
  /* This member follows another leader: 0 if it knows none, its own id if it leads. It starts without a leader, and this is not
   * called with 0 then, nor when the member stops. */
  void (*on_leader)(void *context, uint32_t leader);
  /* The member has stopped by itself. If `is_transient`, starting it again may help; if not, the problem says what does. */
  void (*on_failure)(void *context, const char *problem, bool is_transient);
  void *context;
} metalraft_replica_config;

#define METALRAFT_REPLICA_CONFIG_DEFAULT() \
  { NULL, 0, 1, NULL, NULL, false, 7400, 1000, "raftlog", NULL, NULL, NULL, NULL }

typedef struct metalraft_reply {
  /* Set by the caller: room for the result, or NULL and 0. A command's result is cut to it; METALRAFT_RESULT_BYTES is enough. */
  void *result;
  uint32_t capacity;
  /* DONE: the bytes of the result, the machine's code, and a command's index. */
  uint32_t length;
  int32_t code;
  uint64_t index;
  /* For people: why it is not DONE, or the meaning of a code that is not 0. Otherwise empty. */
  const char *reason;
} metalraft_reply;

typedef enum metalraft_consistency {
  /* The state has every command that was done before the call. It waits for a leader. */
  METALRAFT_LINEARIZABLE,
  /* The state as this member has it, which may be of any age. */
  METALRAFT_LOCAL
} metalraft_consistency;

/* The .wasm machine that the component was written with or that menuconfig names; otherwise the key-value store. */
const metalraft_machine *metalraft_configured_machine(void);

/*
 * Recovers from the partition and starts the member. It does not wait for the network or for a leader. Returns NULL, or the problem.
 * Call it after esp_netif_init. With a key, call it after esp_wifi_start: the chip takes its randomness from the radio.
 */
const char *metalraft_replica_start(const metalraft_replica_config *config);

/* Check the texts of a configuration before they are stored. Each returns NULL, or the problem. For one task at a time. */
const char *metalraft_check_members(const char *members);
const char *metalraft_check_key(const char *key);

/* Stops the member, if it runs. Calls in flight return NOT_DONE or UNKNOWN. It may be started again. */
void metalraft_replica_stop(void);

/* Proposes a command of up to 1,280 bytes, on any member. `reply` may be NULL here and below. */
metalraft_outcome metalraft_replica_propose(const void *command, uint32_t length, metalraft_reply *reply);

/* Queries the machine. Returns DONE or NOT_DONE. */
metalraft_outcome metalraft_replica_query(const void *query, uint32_t length, metalraft_consistency consistency,
                                          metalraft_reply *reply);

/* Waits until this member has every command that was done before the call, so that several local queries can share one linearizable
 * read. Returns DONE or NOT_DONE. */
metalraft_outcome metalraft_replica_catch_up(metalraft_reply *reply);

/* False after a power cut of the whole cluster, until it knows the date, its timers have ended, or an hour has passed.
 * Until then, a typed machine may show a timer as running that has long ended. So switch an output on only if you have
 * seen its query turn true. It is also false for a moment under each new leader. Call it between
 * metalraft_replica_catch_up and a local query. */
bool metalraft_replica_is_time_settled(void);

/* The version of the running .wasm machine, which each deployment raises. 0 if no such machine runs. */
uint32_t metalraft_replica_machine_version(void);

typedef enum metalraft_call_kind {
  METALRAFT_CALL_COMMAND,
  METALRAFT_CALL_QUERY,
  /* A query whose result is a bool: one byte. */
  METALRAFT_CALL_BOOL_QUERY
} metalraft_call_kind;

/*
 * Encodes a call of a typed machine from its text on the console, such as "swipe 7". The reply's result gets the bytes for
 * metalraft_replica_propose or metalraft_replica_query. Unlike the generated header, this knows the calls of deployed versions.
 * Returns NOT_DONE if the running version has no such call of that kind, or if the arguments do not fit.
 */
metalraft_outcome metalraft_replica_encode(const char *text, metalraft_call_kind kind, metalraft_reply *reply);

/* With the key-value store: sets and removes a key. A query is a key, and its result the value. */
metalraft_outcome metalraft_store_put(const char *key, const void *value, uint32_t length, metalraft_reply *reply);
metalraft_outcome metalraft_store_delete(const char *key, metalraft_reply *reply);

/* Asks the cluster of the member at `address` to add this one, which was started without members. Both are "HOST:PORT".
 * If `address` is NULL, it searches the local network for a member with the same key, cluster and port. */
metalraft_outcome metalraft_replica_join(const char *address, const char *own_address, metalraft_reply *reply);

/* Makes this member, which was started without members, a cluster of one. It refuses if it has a log. With a key, it first searches for
 * three seconds, and refuses if it finds a member. Call it only when a person asks: a search misses members that are off. */
metalraft_outcome metalraft_replica_create(const char *own_address, metalraft_reply *reply);

/* The leader's id; 0 if none is known. */
uint32_t metalraft_replica_leader(void);

/* Bytes of the longest line and of the longest response, with the closing 0. */
#define METALRAFT_LINE_BYTES 512u
#define METALRAFT_RESPONSE_BYTES 544u

/* Carries out a line of the console, such as "status" or "remove 3" (docs/guide/firmware.md). */
void metalraft_replica_console(const char *line, char response[METALRAFT_RESPONSE_BYTES]);

/* Erases a log, while the member is stopped. The member needs a new id afterwards. Returns NULL, or the problem. */
const char *metalraft_replica_erase(const char *partition);

#ifdef __cplusplus
}
#endif

#endif
