#include "cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "board.h"
#include "bytes.h"
#include "metalraft/module.h"
#include "random.h"
#include "settings.h"

/* Ticks until a cluster has settled: a bound on boards that never stop talking. */
#define MAX_TICKS 10000u
#define CLUSTER 7u
/* In bytes. Each opening clears them, and some tests open a thousand clusters. */
#define MAX_ARENAS 262144u

typedef struct board {
  /* Its host is its id until it moves. */
  board_hardware hardware;
  uint32_t id;
  mr_node node;
  mr_kv kv;
  metalraft_machine machine;
  mr_aead aead;
  uint32_t lives;
} board;

static uint64_t pool[METALRAFT_POOL_BYTES / sizeof(uint64_t)];
static metalraft_core core;
static board boards[CLUSTER_BOARDS];
static board_queue held;
static uint32_t held_from, held_to;
static int is_holding;
static const char *keys;
static cluster_tap *tap;
static cluster_copies *copies;
static cluster_machine *make_machine;
static cluster_logger *logger;
static uint64_t *random_state;
static uint32_t failing_id;
static uint8_t shelf[BOARD_SECTOR * CLUSTER_SECTORS];

void cluster_give_up(const char *what) {
  fprintf(stderr, "%s\n", what);
  exit(1);
}

static board *board_of(uint32_t id) {
  if (id == 0 || id > CLUSTER_BOARDS) cluster_give_up("there is no such board");
  return &boards[id - 1];
}

static void put(board_queue *into, uint32_t from, const uint8_t *bytes, uint32_t length) {
  if (!board_enqueue(into, 0, from, bytes, length)) cluster_give_up("a queue is full");
}

static uint32_t random_bits(void *context) {
  const board *own = context;
  return random_state != NULL ? mr_random(random_state) : (own->id - 1) * 3 * CLUSTER_HEARTBEAT;
}

/* The kind of a message of the core; 0 for a request or a response. */
static uint32_t kind_of(const uint8_t *bytes) {
  return mr_rpc_is_rpc(bytes + MR_FRAME_HEADER) ? 0 : bytes[MR_FRAME_HEADER + METALRAFT_HEADER_OFFSET_KIND];
}

static const uint8_t *body_of(const uint8_t *bytes) { return bytes + MR_FRAME_HEADER + METALRAFT_HEADER_SIZE; }

static int has_entries(const uint8_t *bytes) {
  return kind_of(bytes) == METALRAFT_MESSAGE_KIND_APPEND &&
         mr_get_u32(body_of(bytes) + METALRAFT_APPEND_OFFSET_COUNT) > 0;
}

static void deliver(const board *own, uint32_t to, const uint8_t *bytes, uint32_t length) {
  if (own->hardware.log.off) return;
  if (tap != NULL) tap(to, bytes, length);
  if (!is_holding || own->id != held_from || to != held_to) {
    uint32_t count = copies == NULL ? 1 : copies(own->id, to, bytes);
    for (; count > 0 && board_of(to)->id != 0; count--)
      put(&board_of(to)->hardware.inbox, own->hardware.host, bytes, length);
  } else if (has_entries(bytes)) {
    put(&held, own->hardware.host, bytes, length);
  }
}

static void transmit(board_hardware *from, uint32_t host, const uint8_t *bytes, uint32_t length) {
  for (uint32_t id = 1; id <= CLUSTER_BOARDS; id++) {
    const board *to = board_of(id);
    if (host == BOARD_BROADCAST ? to->id != 0 : to->hardware.host == host)
      deliver((const board *)from, id, bytes, length);
  }
}

/* A board starts with the first hosts of all boards, and ignores the addresses in its log. */
static int locate(void *context, uint32_t member, const uint8_t *address, uint32_t length) {
  (void)context, (void)member, (void)address, (void)length;
  return 1;
}

static void log_line(void *context, const char *line) {
  const uint32_t id = ((const board *)context)->id;
  if (logger != NULL) logger(id, line);
  else fprintf(stderr, "board %lu: %s\n", (unsigned long)id, line);
}

void cluster_open(void) {
  const metalraft_core_options options = {
      .module = metalraft_module,
      .module_bytes = metalraft_module_bytes,
      .sha256 = metalraft_module_sha256,
      .pool = (uint8_t *)pool,
      .pool_bytes = sizeof pool,
      .arena_bytes = METALRAFT_ARENA_BYTES < MAX_ARENAS ? METALRAFT_ARENA_BYTES : MAX_ARENAS,
      .stack_bytes = METALRAFT_STACK_BYTES,
  };
  memset(boards, 0, sizeof boards);
  for (uint32_t id = 1; id <= CLUSTER_BOARDS; id++) cluster_move(id, id);
  held.count = 0;
  is_holding = 0;
  keys = NULL;
  tap = NULL;
  copies = NULL;
  make_machine = NULL;
  logger = NULL;
  random_state = NULL;
  failing_id = 0;
  board_time = 1;
  if (metalraft_core_open(&core, &options) != METALRAFT_STATUS_OK) cluster_give_up(core.fault.detail);
}

void cluster_close(void) {
  for (uint32_t i = 0; i < CLUSTER_BOARDS; i++) {
    if (boards[i].id != 0) mr_node_stop(&boards[i].node);
  }
  metalraft_core_close(&core);
}

static metalraft_plan plan_of(uint32_t id) {
  metalraft_plan plan = mr_board_plan(CLUSTER, id, 10 * CLUSTER_HEARTBEAT);
  plan.keep_entries = CLUSTER_KEPT;
  return plan;
}

/* Starts a board from what its flash holds. */
static void start(board *own, uint32_t members) {
  uint64_t configuration[(METALRAFT_CONFIGURATION_SIZE + CLUSTER_BOARDS * METALRAFT_MEMBER_SIZE) / sizeof(uint64_t)];
  uint8_t *bytes = (uint8_t *)configuration;
  memset(configuration, 0, sizeof configuration);
  mr_put_u32(bytes, members);
  for (uint32_t i = 0; i < members; i++) {
    uint8_t *member = bytes + METALRAFT_CONFIGURATION_SIZE + i * METALRAFT_MEMBER_SIZE;
    mr_put_u32(member, i + 1);
    member[METALRAFT_MEMBER_OFFSET_ROLES] = METALRAFT_MEMBER_ROLE_VOTER;
  }
  board_power_on(&own->hardware);
  own->hardware.transmit = transmit;
  own->hardware.platform.random = random_bits;
  own->hardware.platform.log = log_line;
  own->hardware.platform.locate = locate;
  for (uint32_t id = 0; id <= CLUSTER_BOARDS; id++) mr_peers_set(&own->hardware.peers, id, id, BOARD_PORT);
  own->machine = make_machine == NULL ? mr_kv_machine(&own->kv) : make_machine(own->id);
  if (keys != NULL) {
    const uint8_t seed[MR_AEAD_KEY] = {(uint8_t)own->id, (uint8_t)++own->lives};
    const char *problem = mr_aead_begin(&own->aead, own->id, CLUSTER, keys, seed);
    if (problem != NULL) cluster_give_up(problem);
  }
  const mr_node_options options = {
      .plan = plan_of(own->id),
      .machine = &own->machine,
      .aead = keys == NULL ? NULL : &own->aead,
      .unsealed_too = keys == NULL,
      .slots = own->hardware.slots.device == NULL ? NULL : &own->hardware.slots,
      .bootstrap = bytes,
      .bootstrap_length = members == 0 ? 0 : METALRAFT_CONFIGURATION_SIZE + members * METALRAFT_MEMBER_SIZE,
  };
  if (mr_node_start(&own->node, &core, &own->hardware.platform, &options) != 0 && own->id != failing_id)
    cluster_give_up(own->node.problem);
}

void cluster_start(uint32_t id, uint32_t members, uint32_t sectors) {
  board *own = board_of(id);
  own->id = id;
  nor_init(&own->hardware.log, own->hardware.log_cells, BOARD_SECTOR, sectors);
  start(own, members);
}

void cluster_restart(uint32_t id) {
  board *own = board_of(id);
  mr_node_stop(&own->node);
  start(own, 0);
}

void cluster_cut_power(uint32_t id, uint32_t operations) { board_of(id)->hardware.log.power = operations; }

int cluster_has_power(uint32_t id) { return !board_of(id)->hardware.log.off; }

void cluster_switch_off(uint32_t id) { board_of(id)->hardware.log.off = 1; }

void cluster_fit_slots(uint32_t id, uint32_t sectors) { board_fit_slots(&board_of(id)->hardware, sectors); }

nor_model *cluster_slots(uint32_t id) { return &board_of(id)->hardware.slot_flash; }

void cluster_limit_pool(uint32_t bytes) {
  void *left = mr_engine_allocate(bytes);
  for (uint32_t piece = sizeof pool; piece >= 64;) {
    if (mr_engine_allocate(piece) == NULL) piece /= 2;
  }
  mr_engine_free(left);
}

void cluster_shelve(uint32_t id) { memcpy(shelf, board_of(id)->hardware.log_cells, sizeof shelf); }

void cluster_unshelve(uint32_t id) {
  memcpy(board_of(id)->hardware.log_cells, shelf, sizeof shelf);
  cluster_restart(id);
}

void cluster_draw_from(uint64_t *with) { random_state = with; }

void cluster_allow_failure(uint32_t id) { failing_id = id; }

void cluster_log_to(cluster_logger *with) { logger = with; }

void cluster_remove(uint32_t id) {
  board *own = board_of(id);
  mr_node_stop(&own->node);
  own->hardware.inbox.count = 0;
  own->id = 0;
}

void cluster_move(uint32_t id, uint32_t address) { board_of(id)->hardware.host = address; }

uint32_t cluster_route(uint32_t from, uint32_t to) { return mr_peers_find(&board_of(from)->hardware.peers, to)->host; }

void cluster_aead(const char *with) { keys = with; }

void cluster_listen(cluster_tap *listener) { tap = listener; }

void cluster_disturb(cluster_copies *with) { copies = with; }

void cluster_run(cluster_machine *with) { make_machine = with; }

void cluster_throw_in(uint32_t to, const uint8_t *bytes, uint32_t length) {
  put(&board_of(to)->hardware.inbox, 0, bytes, length);
}

mr_node *cluster_board(uint32_t id) { return &board_of(id)->node; }

const mr_kv *cluster_store(uint32_t id) { return &board_of(id)->kv; }

/* A tick; returns whether the board has more to do at once. */
static int tick(board *own) {
  const int32_t wait = own->hardware.log.off ? -1 : mr_node_tick(&own->node);
  if (own->hardware.log.off || (wait < 0 && own->id == failing_id)) {
    own->hardware.inbox.count = 0;
    return 0;
  }
  if (own->hardware.slot_flash.violations > 0) cluster_give_up("a slot is programmed where it is not erased");
  if (wait < 0) cluster_give_up(own->node.problem);
  return wait == 0 || own->hardware.inbox.count > 0;
}

void cluster_tick(uint32_t id) { tick(board_of(id)); }

void cluster_settle(void) {
  uint32_t ticks = 0;
  for (int more = 1; more;) {
    more = 0;
    for (uint32_t i = 0; i < CLUSTER_BOARDS; i++) {
      if (boards[i].id == 0) continue;
      if (ticks++ == MAX_TICKS) cluster_give_up("the boards do not settle");
      more |= tick(&boards[i]);
    }
    for (uint32_t i = 0; i < CLUSTER_BOARDS; i++) more |= boards[i].hardware.inbox.count > 0;
  }
}

void cluster_pass(void) { board_time += CLUSTER_HEARTBEAT; }

void cluster_gain(uint32_t id, uint64_t time) { board_of(id)->hardware.uptime_offset += time; }

void cluster_set_date(uint32_t id, uint64_t date) { board_of(id)->hardware.date_offset = date; }

void cluster_hold_up(uint32_t from, uint32_t to) {
  held_from = from;
  held_to = to;
  is_holding = 1;
}

void cluster_mend(void) { is_holding = 0; }

void cluster_let_go(uint64_t commit) {
  for (uint32_t i = 0; i < held.count; i++) {
    const board_datagram *one = &held.datagrams[i];
    const uint64_t told = mr_get_u64(body_of(one->bytes) + METALRAFT_APPEND_OFFSET_COMMIT);
    if (told <= commit) put(&board_of(held_to)->hardware.inbox, one->source, one->bytes, one->length);
  }
  held.count = 0;
}

int cluster_waits(uint32_t to, uint32_t kind) {
  const board_queue *inbox = &board_of(to)->hardware.inbox;
  for (uint32_t i = 0; i < inbox->count; i++) {
    if (kind_of(inbox->datagrams[i].bytes) == kind) return 1;
  }
  return 0;
}
