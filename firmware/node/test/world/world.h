/*
 * A seeded world of whole boards under WAMR (docs/internals/testing.md). An operator changes the members and the
 * machine while power and network fail, and commands, reads and timers go on. One process runs one seed, and ends at
 * the first broken rule.
 *
 * A node whose power fails within a tick runs on until that tick ends. Nothing that it does then counts, so checks
 * begin with is_up.
 */
#ifndef WORLD_H
#define WORLD_H

#include <stddef.h>

#include "../board.h"
#include "internal.h"
#include "wasm_machine.h"

#define BOARDS 5u
#define VERSIONS 6u
/* Bounds on the log's indexes and on the calls of a run. */
#define MAX_INDEX 65536u
#define MAX_CALLS 65536u
/*
 * In ms: a step of time, which is also a datagram's least delay; the date at time 0; and the delay of counter.ts's
 * timer.
 */
#define STEP 10u
#define EPOCH UINT64_C(1800000000000)
#define ALARM_DELAY 2000u
#define HOUR 3600000u

/* The machine in C, whose commands have no envelope. */
typedef struct plain_machine {
  uint32_t total;
  uint8_t cells[15000];
} plain_machine;

typedef struct board {
  board_hardware hardware;
  uint32_t id;
  /* The version that it is flashed with. */
  uint32_t image;
  mr_node node;
  mr_aead aead;
  mr_wasm_machine wasm;
  plain_machine plain;
  /* Its machine, and the copy with checks that its node gets. */
  metalraft_machine machine;
  metalraft_machine watched;
  metalraft_machine_extension watched_extension;
  int is_started;
  /* When it starts or has started, when its next tick is due, and until when it hangs. */
  uint64_t starts_at;
  uint64_t ticks_at;
  uint64_t hangs_until;
  /* Until when its datagrams to each board are lost. */
  uint64_t cut_until[BOARDS];
  /* Whether the operator or a fault may have taken away the file that its snapshot needs. */
  int may_lack_file;
  /* The version whose slot was last damaged; 0 if none was. */
  uint32_t damaged_version;
  /* The highest version that it can have shown as its next machine, and its latest command that is done. */
  uint32_t prepared;
  const struct call *last_done;
  /* The state of its log and the number of its writes after its last whole tick, and the state at the last sync. */
  mr_flash_state durable;
  uint64_t log_writes;
  uint64_t slot_writes;
  mr_flash_state synced;
} board;

/* A command or a read. Its position in world.calls is the tag that the command carries. */
typedef struct call {
  board *caller;
  uint64_t began_at;
  /* The true date at that moment. */
  uint64_t date;
  int is_complete;
  metalraft_outcome outcome;
  /* A command: the index at which it has run, or 0, and the machine's code. */
  uint64_t index;
  int32_t code;
  /* The total after a command, or at the start of a read. */
  uint32_t total;
} call;

extern struct world {
  metalraft_core core;
  board boards[BOARDS];
  call calls[MAX_CALLS];
  uint32_t call_count;
  /* Drawn once. Boards with an id up to `initial_members` have those members in their settings. */
  metalraft_plan plan;
  int is_typed, has_key, has_dates, has_smallest_log, prefers_flashing;
  uint32_t initial_members, plain_bytes, max_padding;
  /*
   * Drawn for each round: the percentage of datagrams that are disturbed, and the mean steps between calls and faults;
   * 0 for none.
   */
  uint32_t disturbance, call_interval, fault_interval;
  /* The true date less board_time, which grows in long power cuts; and until when no board can fetch the date. */
  uint64_t date_offset, offline_until;
  /* The ms for which commands also open the valve of counter.ts; 0 if they do not. */
  uint32_t valve_time;
  /*
   * The history: the highest index that any board has applied, and the total, version and deployed file at that index.
   */
  uint64_t applied;
  uint32_t total, version;
  const mr_version *deployed;
  /* The newest members that are known to be committed, and the highest index at which a board has shown them. */
  uint64_t members[METALRAFT_BOARD_CONFIGURATION / 8], members_index;
  /* The version with which the log begins, and the highest one that the operator has flashed. */
  uint32_t first_version, flashed;
} world;

#define EACH_BOARD(name) for (board *name = world.boards; name < world.boards + BOARDS; name++)
#define BOARD_OF(pointer, field) ((board *)(void *)((char *)(pointer) - offsetof(board, field)))
#define LENGTH(array) (sizeof(array) / sizeof *(array))
#define ONE_OF(...) ((const uint32_t[]){__VA_ARGS__}[below(LENGTH(((const uint32_t[]){__VA_ARGS__})))])

static inline int is_up(const board *own) { return own->is_started && !own->hardware.log.off; }
static inline const metalraft_node *raft(const board *own) { return own->node.core.state; }
static inline uint32_t version_of(const board *own) { return world.is_typed ? own->wasm.running->version.number : 1; }

/* main.c. Draw at most once in a list of arguments, or compilers will differ in their runs. */
uint32_t below(uint32_t bound);
board *any_board(void);

/* report.c */
extern int is_verbose;
__attribute__((format(printf, 2, 3))) void trace(const board *own, const char *format, ...);
void expect(const board *own, int holds, const char *flaw);
/* Adds to the counter "group: name", and returns the amount. A campaign reports the counters that stay at 0. */
uint32_t count(const char *name, uint32_t amount);
void print_counts(void);

/* ../system_heap.c */
extern long heap_blocks;

/* machines.c */
void load_files(const char *directory);
/* A rival is built from the same previous version, and its migration fails. */
const mr_version *file_of(uint32_t version, int is_rival);
const mr_version *find_file(const uint8_t *sha256);
metalraft_machine machine_of(board *own);
uint32_t encode_command(board *own, uint32_t tag, uint8_t bytes[MR_NODE_MESSAGE]);
/* The tag of an entry's command; 0 if it has none. Both machines refuse some tags after they have run. */
uint32_t tag_of(const uint8_t *entry, uint32_t length);
static inline int is_refused_tag(uint32_t tag) { return tag % 16 == 0; }
uint32_t query(board *own, const char *name);

/* history.c */
void watch_machine(board *own);
void check_members(const board *own, uint64_t index, const uint8_t *configuration);
void check_history(board *own);

/* calls.c */
const call *begin_command(board *own);
const call *begin_read(board *own);

/* durability.c */
int sync_log(void *nor);
void watch_messages(board *own);
void check_start(board *own);
void check_flash(board *own);

/* boards.c */
const char *address_of(uint32_t host);
/* Starts the node alone, and returns whether it runs. */
int start_node(board *own);
void switch_on(board *own);
void switch_off(board *own, uint32_t duration);
/* Give a board a blank log, under its old id or a new one. */
void erase_log(board *own);
void erase(board *own);
/* The running leader of the highest term; NULL if there is none. */
board *leader(void);
void pass(uint32_t duration);

/* faults.c */
void transmit(board_hardware *from, uint32_t host, const uint8_t *bytes, uint32_t length);
nor_observer before_write;
/* In ms: the time that the date skips while all boards are off, and for how long the Internet stays away. */
void cut_all_power(uint32_t skipped, uint32_t offline);
void inject_fault(void);
void end_faults(void);

/* operator.c. The tasks return whether they have begun. */
void create_cluster(void);
int join(board *own);
int is_removed(const board *own);
void add(board *own);
int remove_member(uint32_t id);
int deploy(const mr_version *file);
int flash(board *own, uint32_t version);
void upload_chunk(void);
void operate(void);

/* majority.c */
void try_majority(void);

/* outages.c */
void check_long_power_cut(void);
void check_distant_timer(void);
void check_erased_voter(void);
void check_absent_learner(void);

/* progress.c */
int is_member(const board *own);
void await_rest(void);
/* Returns whether the call was prompt. */
int await_call(const call *begun);
void check_recovery(void);
void check_tasks(void);

#endif
