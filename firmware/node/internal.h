/* The functions that the node's files share, in layers: a file calls only those of the files above it. */
#ifndef MR_NODE_INTERNAL_H
#define MR_NODE_INTERNAL_H

#include "configuration.h"
#include "node.h"
#include "versions.h"

static inline uint64_t mr_node_now(const mr_node *node) { return node->platform->now(node->platform->context); }

/* When a request that begins now is given up: after several elections. */
static inline uint64_t mr_node_deadline(const mr_node *node) {
  const uint64_t timeout = node->options.plan.election_timeout;
  return mr_node_now(node) + 5 * (timeout < 1000 ? 1000 : timeout);
}

/* The configuration in force, in wire form. */
static inline const uint8_t *mr_node_configuration(const mr_node *node) {
  return (const uint8_t *)node->core.state + node->core.state->configuration_offset;
}

/* The copy of the plan that the core reads. */
static inline metalraft_plan *mr_node_core_plan(mr_node *node) {
  return (metalraft_plan *)((uintptr_t)node->core.state + METALRAFT_ALIGN8(METALRAFT_NODE_SIZE));
}

/* The member at a position of the configuration in force. */
static inline const uint8_t *mr_node_member_at(const mr_node *node, uint32_t position) {
  return mr_configuration_at(mr_node_configuration(node), position);
}

/* The member of the configuration in force that has this id; NULL if there is none. */
static inline const uint8_t *mr_node_member(const mr_node *node, uint32_t id) {
  return node->core.state->members == 0 ? NULL : mr_configuration_find(mr_node_configuration(node), id);
}

/* A peer's entry among the hellos; NULL if it has none. */
static inline const mr_hello *mr_node_hello(const mr_node *node, uint32_t id) {
  for (const mr_hello *hello = node->hellos; hello < node->hellos + MR_NODE_PEERS; hello++) {
    if (hello->id == id) return hello;
  }
  return NULL;
}

/* Whether the leader's log is known to contain all entries that are committed here. */
static inline int mr_node_matches_leader(const mr_node *node) {
  return node->core.state->role == METALRAFT_ROLE_LEADER || node->core.state->verified >= node->core.state->commit;
}

/* A machine without the extension has no sessions, no time and no next machine. */
static inline const metalraft_machine_status *mr_machine_status(const mr_node *node) {
  static const metalraft_machine_status plain = {.due = UINT64_MAX};
  const metalraft_machine_extension *extension = node->options.machine->extension;
  return extension == NULL ? &plain : extension->status;
}

/* NULL for a machine that does not come as a file. */
static inline const mr_versions *mr_machine_versions(const mr_node *node) {
  const metalraft_machine_extension *extension = node->options.machine->extension;
  return extension == NULL ? NULL : extension->versions;
}

/* The half of an origin (origin.c) that is a digest of the initial ids and roles, and the bit of a final identity in the other. */
#define MR_ORIGIN_IDS UINT32_C(0xffff0000)
#define MR_ORIGIN_FINAL UINT32_C(0x8000)

static inline int mr_origin_is_final(uint32_t origin) { return (origin & MR_ORIGIN_FINAL) != 0; }

/* The flags of a hello. */
enum {
  MR_HELLO_KEEPS_IDENTITY = 1,
  MR_HELLO_IS_SETTLED = 2,
  MR_HELLO_ENDS_WITH_ROOM = 4,
  MR_HELLO_IS_DATE = 8,
  MR_HELLO_IS_ONE_OF_TWO = 16
};

/* The times, the files and the log's room in a hello, and its longest payload (rpc.h). */
#define MR_CLOCK_BYTES 16u
#define MR_FILES_BYTES (21u + 2u * METALRAFT_SHA256_BYTES)
#define MR_ROOM_BYTES 4u
#define MR_HELLO_BYTES (4u + 2u * METALRAFT_SHA256_BYTES + 1u + MR_CLOCK_BYTES + MR_FILES_BYTES + MR_ROOM_BYTES)

/* ms after which a request is sent again: enough for a few commits on flash and a round trip over Wi-Fi. */
#define MR_RPC_REPEAT 150u

/* status.c */

__attribute__((format(printf, 2, 3))) void mr_node_log(mr_node *node, const char *format, ...);
/* Stops the node. The first reason stays. */
void mr_node_fail(mr_node *node, const char *what, const char *why);
/* The same for a status that the core returns only when something is wrong here. */
void mr_node_fail_with(mr_node *node, const char *what, int32_t status);

/* room.c */

/* The bytes of entries that a new log must have room for. */
uint32_t mr_room_minimum(const metalraft_plan *plan);
/*
 * Whether the log has room for so many further entries, with so many bytes in wire form. If not, a snapshot becomes
 * due.
 */
int mr_room_reserve(mr_node *node, uint32_t count, uint32_t bytes);
/* The same for the entries in a message of the core. */
int mr_room_admits(mr_node *node, const uint8_t *message, uint32_t length);

/* machine/clock.c */

/* Keeps the clock from being behind the machine's time. */
void mr_clock_advance(mr_node *node);
/* On the leader: the time for a stamp. */
uint64_t mr_clock_now(mr_node *node);
/* Lets a clock that has resumed settle. */
void mr_clock_tick(mr_node *node);
/* Whether this node has yet to hear the clock of a new leader. */
int mr_clock_awaits_leader(const mr_node *node);
/* Write and read the times in a hello, and the clock's bits among its flags. */
uint8_t mr_clock_show(mr_node *node, uint8_t times[MR_CLOCK_BYTES]);
void mr_clock_receive(mr_node *node, mr_hello *hello, const uint8_t times[MR_CLOCK_BYTES], uint8_t flags);
/* Proposes a command to the core, and stamps it if it has an envelope. */
int32_t mr_clock_propose(mr_node *node, const uint8_t *command, uint32_t length);

/* machine/version.c */

/* After the machine's `start`; and after each `apply` and `restore`. */
void mr_version_start(mr_node *node);
void mr_version_changed(mr_node *node);
/* After the next machine may have become another one. */
void mr_version_next_changed(mr_node *node);
/* Notes in a hello how a peer's machines relate to this node's. `next` may be NULL. */
void mr_version_compare(const mr_node *node, const uint8_t *running, const uint8_t *next, mr_hello *hello);
/* Whether the node takes part in deployments, and whether it can store their files. */
int mr_version_is_deployable(const mr_node *node);
int mr_version_has_slots(const mr_node *node);
/* After a switch at this index, or a snapshot (0), has failed: stalls if a peer may have its file. Returns whether it did. */
int mr_version_stall(mr_node *node, uint64_t switch_index);

/* machine/label.c */

/* At the start: refuses the log of another machine. Returns 0, or -1 after the node has failed. */
int mr_label_check(mr_node *node);
/* Before an entry or a leader's image is written. Returns the flash log's code. */
int mr_label_store(mr_node *node);

/* routes.c */

/* Keeps the addresses of the settings. */
void mr_routes_start(mr_node *node);
/* Gives the platform the addresses of the configuration in force that it lacks. */
void mr_routes_update(mr_node *node);
/* The same for a peer that is in no configuration yet. Returns 0 if the address cannot be used. */
int mr_routes_add(mr_node *node, uint32_t id, const uint8_t *address, uint32_t length);
/* With a key: a datagram goes to a peer; an authentic one has come; the searches that are due are sent. */
void mr_routes_sent(mr_node *node, uint32_t to);
void mr_routes_heard(mr_node *node, const mr_aead_opened *opened);
void mr_routes_tick(mr_node *node, uint64_t now);

/* wire.c */

/* Sends a message in the cluster's kind of datagram, or drops it. */
void mr_wire_send(mr_node *node, uint32_t to, const uint8_t *message, uint32_t length);
/* Sends a request or a response whose payload is no longer than an address, a result or a hello. */
void mr_wire_send_rpc(mr_node *node, const mr_rpc *rpc);
/* The response to a request, without a payload. */
mr_rpc mr_wire_response(const mr_node *node, const mr_rpc *request, int32_t status);
/* The message in the received datagram; NULL if there is none for this node.
 * If the datagram answers a challenge of this node, `*authenticated` is set to its sender. */
const uint8_t *mr_wire_open(mr_node *node, uint32_t length, uint32_t *message_length, uint32_t *authenticated);
/* Counts the received datagram as dropped. */
void mr_wire_drop(mr_node *node, const char *reason);
/* Starts the handshakes that sealed datagrams need, and logs drops now and then. */
void mr_wire_tick(mr_node *node, uint64_t now);

/* origin.c */

/* The first half of an origin, from the initial members. */
uint32_t mr_origin_of(const uint8_t *configuration);
/* The other half, with which the node starts. */
uint32_t mr_origin_first_identity(const mr_node *node, int has_members);
/* Whether an origin has an identity that may still change. */
int mr_origin_is_tentative(uint32_t origin);
/* Whether two origins may have the same initial ids, and whether they may be of one cluster. */
int mr_origins_have_same_ids(uint32_t one, uint32_t other);
int mr_origins_match(uint32_t one, uint32_t other);
/* Whether a peer's hello has this node's identity and, unless that is final, its term. */
int mr_origin_is_shared(const mr_node *node, const mr_hello *hello);
/* Whether a message of the core counts, by its sender's hello. Stores a leader's identity first, which may fail the node. */
int mr_origin_admits(mr_node *node, const mr_hello *hello, const uint8_t *message, uint32_t length);
/* Whether this node has a log, and its cluster has two voters. */
int mr_origin_is_one_of_two(const mr_node *node);
/* Makes the identity final when that is due. */
void mr_origin_tick(mr_node *node);
/* False for an empty log, unless all members have shown that the cluster is new. Logs once what the node waits for. */
int mr_origin_may_campaign(mr_node *node);

/* machine/needs.c */

/* The SHA-256 of the file that the node needs next; NULL if there is none. */
const uint8_t *mr_needs_file(const mr_node *node);
/* Whether a peer runs a later version; and whether this node is getting that file, or has it. */
int mr_needs_is_behind(const mr_node *node);
int mr_needs_is_catching_up(const mr_node *node);
/* Forgets a peer's later version, unless that peer may be of the cluster with this origin. */
void mr_needs_restrict(mr_node *node, uint32_t origin);
/* Notes a committed deployment, and an applied entry that may be one. */
void mr_needs_learn(mr_node *node, uint64_t index, const uint8_t *sha256);
void mr_needs_applied(mr_node *node, uint64_t index, const uint8_t *entry, uint32_t length);
/* Write and read the files in a hello. The latter returns whether the older of the two nodes is about to get the other's file. */
void mr_needs_show(const mr_node *node, uint8_t files[MR_FILES_BYTES]);
int mr_needs_receive(mr_node *node, mr_hello *hello, const uint8_t files[MR_FILES_BYTES]);

/* hello.c */

void mr_hello_send(mr_node *node, uint32_t peer);
void mr_hello_receive(mr_node *node, const mr_rpc *rpc);
/* Whether a message may go to a peer, and whether one from it counts. All three ask for its hello if that is needed. */
int mr_hello_may_send(mr_node *node, uint32_t peer);
int mr_hello_admits_message(mr_node *node, const uint8_t *message, uint32_t length);
int mr_hello_admits_rpc(mr_node *node, const mr_rpc *rpc);
/* Whether a peer is known to run another machine, and whether it has this node's next one. */
int mr_hello_has_other_machine(mr_node *node, uint32_t peer);
int mr_hello_has_next_machine(mr_node *node, uint32_t peer);
/* The version of the machine that a peer runs; 0 if it has not shown one. */
uint32_t mr_hello_version(mr_node *node, uint32_t peer);
/* The bytes of entries that fit a peer's log: 0 until its hello has come, and about 1 MiB if that does not say. */
uint32_t mr_hello_room(const mr_node *node, uint32_t peer);

/* machine/duties.c */

/* Returns when the next tick is due, or UINT64_MAX. */
uint64_t mr_duties_tick(mr_node *node, uint64_t now);
/* Whether a message of the core must not go out, because its receiver may lack the machine for that part of the log. */
int mr_duties_withhold(mr_node *node, uint32_t to, const uint8_t *message);
void mr_duties_applied(mr_node *node, uint64_t term, const mr_completion *completion);

/* members.c */

/* Locates and greets the members of the configuration in force. */
void mr_members_locate(mr_node *node);

/* snapshots.c */

/* Reads the configuration at the start of the durable image into the core's inbox. Returns its length; 0 if there is none. */
uint32_t mr_snapshot_configuration(mr_node *node);
/* Makes an image of a configuration and the machine's state durable. Returns the flash log's code. */
int mr_snapshot_write(mr_node *node, uint64_t index, uint64_t term, const uint8_t *configuration, uint32_t length);
/* Restores the machine from the durable image, or stalls. Returns 0, or -1 after the node has failed. */
int mr_snapshot_restore(mr_node *node);
/* After a flush: installs a leader's image, or takes a snapshot if one is due. Returns whether the core was told of one. */
int mr_snapshot_tick(mr_node *node);

/* machine/deployment.c */

/* Before the bootstrap: gives the machine the files of the slots. After it: resumes their deployment. */
void mr_deployment_open(mr_node *node);
void mr_deployment_start(mr_node *node);
/* Takes a request or a response of the kind FETCH. */
void mr_deployment_rpc(mr_node *node, const mr_rpc *rpc);
/* Returns when the next tick is due, or UINT64_MAX. */
uint64_t mr_deployment_tick(mr_node *node, uint64_t now);

/* bootstrap.c */

/* Hands the core and the machine what flash holds, or the initial members. Returns 0, or -1 after the node has failed. */
int mr_bootstrap(mr_node *node);
/* Whether the settings name a majority of members that the log does not have. Such a node must not lead. */
int mr_bootstrap_is_apart(const mr_node *node);

/* pending.c */

/* Proposes a command on the leader. Returns OK, or the core's error. */
int32_t mr_pending_propose(mr_node *node, const uint8_t *command, uint32_t length, uint64_t deadline, mr_node_done *done,
                           void *context);
void mr_pending_applied(mr_node *node, uint64_t term, const mr_completion *completion);
void mr_pending_reads(mr_node *node, uint64_t ticket, uint32_t is_confirmed);
/* Tries the reads again that wait for a leader. Returns when a tick is due. */
uint64_t mr_pending_retry(mr_node *node, uint64_t now);
/* Gives up those that the log has passed, or whose deadline is not after `now`. Returns the next deadline. */
uint64_t mr_pending_expire(mr_node *node, uint64_t now);
/* Forgets those with this function, without calling it. */
void mr_pending_cancel(mr_node *node, mr_node_done *done);

/* forwarder.c and join.c: a tick returns when the next one is due, or UINT64_MAX. */

uint64_t mr_forwarder_tick(mr_node *node, uint64_t now);
void mr_forwarder_receive(mr_node *node, const mr_rpc *response);
void mr_forwarder_stop(mr_node *node);
uint64_t mr_join_tick(mr_node *node, uint64_t now);
void mr_join_receive(mr_node *node, const mr_rpc *rpc);
void mr_join_stop(mr_node *node);
/* The source of the last datagram has proved the key, in response to this node's challenge. */
void mr_join_authenticated(mr_node *node, uint32_t peer);
/* Whether the search of `create` has ended without finding a member. */
int mr_join_may_create(const mr_node *node);

/* rpc_server.c */

/* Responds to STATUS, PROPOSE, RECONFIGURE and TRANSFER. */
void mr_rpc_serve(mr_node *node, const mr_rpc *request);

/* effects.c */

extern const metalraft_effects mr_node_effects;

#endif
