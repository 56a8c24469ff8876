/*
 * A node on a board: the core, a log on flash, datagrams, timers and a state machine, run from one loop. Portable C99 on top of
 * metalraft/core.h and a platform. It has one thread, and allocates nothing.
 *
 *   mr_node_start   recovers from flash; the core has been opened before
 *   mr_node_tick    again and again: takes datagrams, fires timers, flushes, takes snapshots
 *   mr_node_stop    releases the arena and the machine
 *
 * A node that has failed (a trap, a broken invariant, flash that is worn or full, a command that this board cannot apply, a leader with
 * another history) has the reason in `problem`, and does nothing more. Its flash holds all that it has acknowledged: stop it, reopen the
 * core if that trapped, and start it again.
 */
#ifndef MR_NODE_H
#define MR_NODE_H

#include "flash_log.h"
#include "frame.h"
#include "machine/fetch.h"
#include "metalraft/core.h"
#include "metalraft/machine.h"
#include "metalraft/sizes.h"
#include "platform.h"
#include "rpc.h"
#include "aead.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The longest message, and with it the longest datagram: what fits Ethernet and Wi-Fi unfragmented. */
#define MR_NODE_MESSAGE METALRAFT_BOARD_MESSAGE
/* Datagrams taken in one tick: a flood must not delay timers and flushes. */
#define MR_NODE_DATAGRAMS 16u
/* Flushes in one tick: each applies as much as the core lets out at once. */
#define MR_NODE_FLUSHES 16u
/* Commands and reads in flight on this node. */
#define MR_NODE_PENDING 8u
/* Peers whose addresses and hellos are kept: the members, and a few that come or go. */
#define MR_NODE_PEERS (METALRAFT_BOARD_NODES + 3u)
/* Lanes of all requesters together: those of four servers. Members take over the lanes of nodes that have left. */
#define MR_NODE_LANES 16u
/* Timer kinds of the core. */
#define MR_NODE_TIMERS 2u
#define MR_NODE_PROBLEM (METALRAFT_FAULT_TEXT + 80u)
/* Bytes of the status line, with the closing 0. */
#define MR_NODE_STATUS 520u

/* Statuses beside the core's. The node's settings name a majority of members that its log does not have (bootstrap.c). */
#define MR_STATUS_FOUNDED_APART (-900)
/* No member responded in time. */
#define MR_STATUS_NO_RESPONSE (-901)
/* The cluster runs another machine. */
#define MR_STATUS_OTHER_MACHINE (-902)
/* The node is a member already, and cannot join. */
#define MR_STATUS_IS_MEMBER (-903)
/* The node has no key, or its platform has no broadcasts. */
#define MR_STATUS_CANNOT_SEARCH (-904)
/* No member with the key responded to the search of a join. */
#define MR_STATUS_NOBODY_FOUND (-905)
/* A member with the key responded, so no cluster was created. */
#define MR_STATUS_CLUSTER_EXISTS (-906)

/* The end of a command, a read or a join. */
typedef struct mr_completion {
  metalraft_outcome outcome;
  /* NOT_DONE: the reason, for mr_status_text. OK if the machine's `check` has refused the command with `code`. */
  int32_t status;
  /* A command that is DONE: its index, and what the machine returned. The result is valid only during the call. */
  uint64_t index;
  int32_t code;
  uint32_t length;
  const uint8_t *result;
} mr_completion;

/* Called once, maybe while the core flushes: it must not call the node, but for mr_node_query. */
typedef void mr_node_done(void *context, const mr_completion *completion);

typedef struct mr_node_options {
  metalraft_plan plan;
  const metalraft_machine *machine;
  /* The initial members in wire form, for flash that holds none; empty for a node that will be added. Their addresses
   * override those of the log at every start. */
  const uint8_t *bootstrap;
  uint32_t bootstrap_length;
  /* Encrypts datagrams with the cluster's key. It may be NULL only with `unsealed_too`. */
  mr_aead *aead;
  /* Accept plain datagrams, which anyone can send, and send them to members without the key. */
  int unsealed_too;
  /* The kinds of events that `observe` gets, if it is not NULL. It must not call the node. */
  uint32_t event_mask;
  void (*observe)(void *context, uint32_t kind, uint64_t first, uint64_t second);
  void *observer;
  /* Flash for the deployed files of a .wasm machine; NULL if there is none. They need a key, and an engine that loads modules. */
  const mr_slots *slots;
} mr_node_options;

/* A command in this node's log, or a read, that has not completed. Free if `done` is NULL. */
typedef struct mr_pending {
  mr_node_done *done;
  void *context;
  /* A command's position; or a read's ticket, with `term` 0. */
  uint64_t index;
  uint64_t term;
  uint64_t deadline;
  uint32_t read_kind;
} mr_pending;

typedef enum mr_peer_kind {
  MR_PEER_UNKNOWN,
  /* A program whose transport has no place for an identity. */
  MR_PEER_KEEPS_NONE,
  MR_PEER_KEEPS_IDENTITY
} mr_peer_kind;

/* A peer's hello. Free if `id` is 0. */
typedef struct mr_hello {
  uint32_t id;
  uint32_t origin;
  /* The low bits of the peer's term. */
  uint32_t term;
  /* An mr_peer_kind. */
  uint8_t kind;
  /* Whether it gives the log the same meaning, and whether it has this node's next machine. */
  uint8_t has_same_machine;
  uint8_t has_next_machine;
  unsigned is_reported : 1;
  /* Whether it has a log, and its cluster has two voters (origin.c). */
  unsigned is_one_of_two : 1;
  /* Messages to the peer since its last message. */
  uint8_t sent;
  /* Messages to the peer while its hello needed refreshing. */
  uint8_t sent_to_refresh;
  /* The room in its log, in units of 16 bytes. */
  uint16_t room;
  /* The version of its machine; 0 if it has not shown one. */
  uint32_t version;
  /* Its date less the platform's clock; 0 if it has no date. */
  uint64_t date_offset;
} mr_hello;

/* A peer whose address the platform has (routes.c). Free if `id` is 0. */
typedef struct mr_route {
  uint32_t id;
  /* A digest of its address in the configuration. */
  uint32_t address;
  /* With a key: when it may next be searched for, and be challenged at another address. */
  uint64_t search_at;
  uint64_t challenge_at;
  /* Datagrams and searches since it was last heard, and whether a search is due. */
  uint8_t unanswered;
  uint8_t searches;
  uint8_t is_missed;
} mr_route;

/* The latest request on a requester's lane, and its response. Free if `peer` is 0. */
typedef struct mr_lane {
  uint64_t incarnation;
  uint64_t index;
  struct mr_node *node;
  uint32_t peer;
  uint32_t number;
  int32_t status;
  int32_t code;
  uint8_t lane;
  uint8_t kind;
  uint8_t is_busy;
  uint8_t length;
  uint8_t result[METALRAFT_RESULT_BYTES];
} mr_lane;

typedef struct mr_queued {
  mr_node_done *done;
  void *context;
  /* With the envelope, if it has one. */
  uint32_t length;
  int has_envelope;
  uint64_t deadline;
} mr_queued;

/* The commands that wait for the leader, oldest first. Only the oldest is in flight, so they take effect in order. */
typedef struct mr_forwarder {
  mr_queued queue[MR_NODE_PENDING];
  uint32_t count;
  /* How often the oldest was sent with its present number, to which leader of which term, and when it is sent next. */
  uint32_t sent;
  uint32_t leader;
  uint32_t number;
  uint64_t term;
  uint64_t incarnation;
  uint64_t send_at;
  /* With envelopes: whether a copy of the oldest may have been carried out, the last id, and the index of the last completion. */
  int is_in_doubt;
  uint64_t id;
  uint64_t floor;
  /* | head of a request | oldest command | next command | ... */
  uint32_t used;
  uint8_t bytes[MR_NODE_MESSAGE];
} mr_forwarder;

/* join.c describes the states. */
typedef enum mr_join_state { MR_JOIN_IDLE, MR_JOIN_CONTACTING, MR_JOIN_SEARCHING, MR_JOIN_REQUESTING, MR_JOIN_PROBING } mr_join_state;

/* A request to join a cluster, or to create one. */
typedef struct mr_join {
  mr_join_state state;
  mr_node_done *done;
  void *context;
  /* The member that is asked while REQUESTING. */
  uint32_t target;
  /* In a search: whether any member has proved the key, the members that were asked, and when the next one is. */
  int has_found;
  uint32_t tried[MR_NODE_PEERS];
  uint32_t tried_count;
  uint64_t attempt_ends_at;
  uint64_t send_at;
  uint64_t deadline;
  char own_address[METALRAFT_BOARD_ADDRESS + 1];
} mr_join;

/* The switch to the next machine (machine/version.c). */
typedef struct mr_upgrade {
  uint8_t next_sha256[METALRAFT_SHA256_BYTES];
  int has_next;
  /* The CRC of the running machine's name, which shows a switch. */
  uint32_t name_crc;
  /* Whether the log may still have entries of the previous machine. */
  int needs_snapshot;
} mr_upgrade;

/* A member's progress with the file that it needs next. Hellos carry these numbers. */
typedef enum mr_deploy_state {
  /* It needs none. */
  MR_DEPLOY_IDLE,
  /* The need has changed, and nothing is decided yet. */
  MR_DEPLOY_WAITING,
  MR_DEPLOY_FETCHING,
  /* The file is the next machine. */
  MR_DEPLOY_READY,
  /* The refusals. Each lasts until the need changes. */
  MR_DEPLOY_NEEDS_FLASHING,
  MR_DEPLOY_TOO_LARGE,
  MR_DEPLOY_NO_ROOM,
  MR_DEPLOY_INVALID,
  MR_DEPLOY_FLASH_FAILED
} mr_deploy_state;

/* The files that this node needs (machine/needs.c), and its way to them (machine/deployment.c). */
typedef struct mr_deployment {
  mr_deploy_state state;
  /* The latest deployment since the last switch; index 0 if none is known. */
  uint64_t index;
  uint8_t sha256[METALRAFT_SHA256_BYTES];
  /* The highest version that a peer runs, and that peer's origin. */
  uint32_t peer_version;
  uint32_t peer_origin;
  uint8_t peer_sha256[METALRAFT_SHA256_BYTES];
  /* Whether the core rests for lack of a file, and the index of the switch that names it; 0 if the snapshot does. */
  int is_stalled;
  uint64_t switch_index;
  /* While fetching: the position in `hellos` of the peer that is asked, requests without a chunk, and fetches that ended damaged. */
  mr_fetch fetch;
  uint8_t source;
  uint8_t unanswered;
  uint8_t failures;
  uint64_t send_at;
} mr_deployment;

/* A leader's own entries in its term (machine/duties.c). */
typedef struct mr_duties {
  uint64_t term;
  /* The next one waits until this index is applied. */
  uint64_t index;
  /* The state at which the migration last failed, and when it may be rehearsed again. */
  uint64_t failed_index;
  uint64_t rehearse_at;
  /* The member that was last logged as lacking the next machine. */
  uint32_t awaited;
  int holds_commands;
  /* The entry that was last withheld from a member, which gets a snapshot once that has left the core's window. */
  uint64_t withheld_index;
  /* Timers that have run since the last moment at which none was due. */
  uint32_t overdue_runs;
} mr_duties;

/* One sender's contradicting messages, each within an election timeout of the one before. There are none if `from` is 0. */
typedef struct mr_refusals {
  uint32_t from;
  uint64_t first;
  uint64_t last;
} mr_refusals;

typedef struct mr_node_counts {
  uint64_t messages_in;
  uint64_t messages_out;
  /* Datagrams that were dropped: no frames, damaged, forged, of another cluster or for another node. */
  uint64_t dropped;
  /* Messages that the core refused. */
  uint64_t refused;
  uint64_t snapshots;
  uint64_t installs;
  /* Commands applied, and snapshots restored. */
  uint64_t changes;
} mr_node_counts;

/* Others may read core, options, log.state, counts, problem and running. RAM: about 9 KiB, of which the log takes 3. */
typedef struct mr_node {
  metalraft_core_node core;
  const mr_platform *platform;
  mr_node_options options;
  mr_flash_log log;
  mr_node_counts counts;
  /* Why the node has failed; empty while it works. */
  char problem[MR_NODE_PROBLEM];
  int running;
  int machine_is_started;
  uint8_t machine_sha256[METALRAFT_SHA256_BYTES];
  /* Whether the log names the machine (machine/label.c). */
  int is_labelled;
  mr_upgrade upgrade;
  mr_deployment deployment;
  mr_duties duties;
  mr_refusals refusals;
  /* The cluster's clock less the platform's, modulo 2^64, and whether it stems from a leader (machine/clock.c). */
  struct {
    uint64_t offset;
    int is_set;
    /* Whether it was set to the date, and has run since. Such a clock is settled. */
    int is_date;
    /* When it is settled, on the platform's clock; UINT64_MAX until the node has caught up. */
    uint64_t settles_at;
    /* The last term in which it was set by a leader. */
    uint64_t term;
  } clock;
  /* A leader's image is whole, or was lost on this side: handled at the end of the flush. */
  int image_is_whole;
  int image_is_lost;
  uint64_t image_index;
  /* Whether the durable image was taken before the node knew any members (snapshots.c). */
  int image_lacks_members;
  /* Bytes on flash for the entries that the core has yet to write, and whether an entry has found no room (room.c). */
  uint32_t unwritten_bytes;
  int needs_room;
  int configuration_changed;
  /* Requests for votes that were not sent, because the log is empty (origin.c). */
  uint32_t withheld_votes;
  /* Why the last datagram was dropped. */
  const char *drop_reason;
  uint64_t drops_logged;
  uint64_t drops_logged_at;
  /* When each timer fires; 0 if it is not armed. */
  uint64_t deadlines[MR_NODE_TIMERS];
  uint64_t checked_at;
  mr_pending pending[MR_NODE_PENDING];
  /* When the reads that wait for a leader are tried again. */
  uint64_t reads_at;
  /* The term to which the lanes belong, and the latest one in which a hint of the machine's `check` was logged. */
  uint64_t lanes_term;
  uint64_t hint_term;
  mr_lane lanes[MR_NODE_LANES];
  mr_forwarder forwarder;
  mr_join join;
  mr_hello hellos[MR_NODE_PEERS];
  mr_route routes[MR_NODE_PEERS];
  /* The members of the settings in wire form, for their addresses. */
  uint64_t settings[METALRAFT_BOARD_CONFIGURATION / 8];
  /* Whether the node has started without members, and is not yet one. */
  int is_joining;
  /* The initial members of the settings, if they are not those of the log. */
  uint32_t other_members[METALRAFT_BOARD_NODES];
  uint32_t other_count;
  /* The last datagram that was received, until one is sent. */
  uint8_t datagram[MR_AEAD_BYTES + MR_NODE_MESSAGE];
} mr_node;

/* Recovers and starts. Returns 0, or -1 with the reason in `node->problem`. All that the options point to must outlive the node,
 * but for the initial members. */
int mr_node_start(mr_node *node, metalraft_core *core, const mr_platform *platform, const mr_node_options *options);

/* Does what is due. Returns the ms after which the next tick is due at the latest, or -1 if the node has failed. */
int32_t mr_node_tick(mr_node *node);

/* Completes all that is in flight, and releases the arena and the machine. */
void mr_node_stop(mr_node *node);

/*
 * The next four return OK, and then call `done` within five election timeouts or five seconds, whichever is longer; or they
 * return why nothing was done. A tick is due after each.
 */

/* Proposes a command, on any member: a follower forwards it to the leader. That of a typed machine is repeated after a change
 * of leader, and takes effect once. */
int32_t mr_node_submit(mr_node *node, const uint8_t *command, uint32_t length, mr_node_done *done, void *context);

/* Asks for a linearizable read (METALRAFT_READ_KIND_*), which waits for a leader. If it is DONE, `done` may query the machine. */
int32_t mr_node_read(mr_node *node, uint32_t kind, mr_node_done *done, void *context);

/* Asks the cluster of the member at `address` to add this node, which others reach at `own_address`. If `address` is NULL, the node
 * searches the local network for a member with its key and its port. */
int32_t mr_node_join(mr_node *node, const char *address, const char *own_address, mr_node_done *done, void *context);

/* Makes a node without a log a cluster of one. A node that can search does so first, and refuses if it finds a member. */
int32_t mr_node_create(mr_node *node, const char *own_address, mr_node_done *done, void *context);

/* Queries the machine as it is on this node, and returns its code. */
int32_t mr_node_query(mr_node *node, const uint8_t *query, uint32_t length, metalraft_buffer *result);

/* False while the state may show a timer as running that has long ended: after a power cut of the whole cluster, until
 * it knows the date, its timers have ended, or an hour has passed (machine/clock.c). */
int mr_node_is_time_settled(const mr_node *node);

/* On the leader: adds a learner, which with `promote` becomes a voter once it has the log; or removes a member. Returns OK once the
 * change is in the log, or the core's error: NO_QUORUM if the voters that respond would be no majority afterwards. */
int32_t mr_node_add(mr_node *node, uint32_t id, const char *address, int promote);
int32_t mr_node_remove(mr_node *node, uint32_t id);

/* A member of the configuration in wire form; or the same member in the settings, if they give it another address. */
const uint8_t *mr_node_located(const mr_node *node, const uint8_t *member);

/* Writes the node's status as a line of JSON. */
void mr_node_status(const mr_node *node, char text[MR_NODE_STATUS]);

/* The meaning of a status, and of a code of the node's machine. */
const char *mr_status_text(int32_t status);
const char *mr_node_code_text(const mr_node *node, int32_t code);

#ifdef __cplusplus
}
#endif

#endif
