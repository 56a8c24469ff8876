/*
 * The lives of the boards, and the passing of time. A board gets a tick only when it has asked for one, or a datagram
 * has come.
 */
#include <stdio.h>

#include "world.h"

#define KEY "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
/* Ticks of one board in one step. */
#define MAX_TICKS 500u
/* ms from a start until a board knows the date. */
#define DATE_DELAY 3000u

const char *address_of(uint32_t host) {
  static char address[24];
  snprintf(address, sizeof address, "%u:%u", host, BOARD_PORT);
  return address;
}

static uint32_t random_bits(void *context) {
  (void)context;
  return below(UINT32_MAX);
}

static void log_line(void *context, const char *line) {
  board *own = context;
  if (!is_up(own) || own->hardware.host == 0) return;
  trace(own, "\"%s\"", line);
  count("rare paths: failed migrations", strstr(line, "the migration fails") != NULL);
  count("rare paths: members found at a new address", strstr(line, "found at another address") != NULL);
  count("rare paths: logs that wait for their file", strstr(line, "a machine that this board lacks") != NULL);
}

int start_node(board *own) {
  uint64_t members[METALRAFT_BOARD_CONFIGURATION / 8] = {0};
  uint8_t seed[MR_AEAD_KEY];
  mr_node_options options = {world.plan, &own->watched, (uint8_t *)members, .aead = world.has_key ? &own->aead : NULL,
                             .unsealed_too = !world.has_key, .slots = &own->hardware.slots};
  options.plan.id = own->id;
  for (uint32_t id = 1; id <= world.initial_members && own->id <= world.initial_members; id++) {
    options.bootstrap_length =
        mr_configuration_add((uint8_t *)members, sizeof members, id, METALRAFT_MEMBER_ROLE_VOTER, address_of(id));
  }
  for (size_t i = 0; i < sizeof seed; i++) seed[i] = (uint8_t)below(256);
  mr_aead_begin(&own->aead, own->id, world.plan.cluster, KEY, seed);
  board_power_on(&own->hardware);
  own->hardware.transmit = transmit;
  own->hardware.platform.random = random_bits;
  own->hardware.platform.log = log_line;
  own->hardware.uptime_offset = ONE_OF(1, 1000000, UINT32_MAX - 5000) - board_time;
  own->hardware.date_offset = 0;
  own->machine = machine_of(own);
  watch_machine(own);
  own->is_started = 1;
  own->starts_at = board_time;
  own->ticks_at = own->hangs_until = 0;
  return mr_node_start(&own->node, &world.core, &own->hardware.platform, &options) == 0;
}

void switch_off(board *own, uint32_t duration) {
  own->hardware.log.off = 1;
  own->starts_at = board_time + duration;
  if (!own->is_started) return;
  trace(own, "is off for %u ms", duration);
  count("work: snapshots taken", (uint32_t)own->node.counts.snapshots);
  count("work: snapshots installed", (uint32_t)own->node.counts.installs);
  mr_node_stop(&own->node);
  own->is_started = 0;
}

/* The fewest sectors of a blank log with which a node starts. */
static uint32_t smallest_log(void) {
  static board trial = {.id = BOARDS + 1, .image = 1};
  static uint32_t sectors;
  if (sectors > 0) return sectors;
  board_fit_slots(&trial.hardware, BOARD_SLOT_SECTORS);
  do {
    expect(NULL, ++sectors <= NOR_MAX_SECTORS, trial.node.problem);
    nor_init(&trial.hardware.log, trial.hardware.log_cells, BOARD_SECTOR, sectors);
  } while (!start_node(&trial));
  mr_node_stop(&trial.node);
  return sectors;
}

void erase_log(board *own) {
  nor_model *log = &own->hardware.log;
  const uint32_t spare = world.has_smallest_log ? 0 : below(NOR_MAX_SECTORS - smallest_log() + 1);
  switch_off(own, 0);
  nor_init(log, own->hardware.log_cells, BOARD_SECTOR, smallest_log() + spare);
  log->device.sync = sync_log;
  log->is_encrypted = log->device.is_encrypted = below(4) == 0;
  if (log->is_encrypted) mr_flash_log_format(&log->device);
  log->observer = own->hardware.slot_flash.observer = before_write;
  log->observer_context = own->hardware.slot_flash.observer_context = own;
  own->durable = (mr_flash_state){0};
  trace(own, "is erased, and has %u sectors", log->device.sector_count);
}

void erase(board *own) {
  static uint32_t last_id;
  erase_log(own);
  own->id = ++last_id;
  trace(own, "is new at host %u", own->hardware.host);
}

board *leader(void) {
  board *found = NULL;
  EACH_BOARD(each) {
    if (is_up(each) && raft(each)->role == METALRAFT_ROLE_LEADER &&
        (found == NULL || raft(each)->term > raft(found)->term))
      found = each;
  }
  return found;
}

void switch_on(board *own) {
  trace(own, "starts with image %u at host %u", own->image, own->hardware.host);
  expect(own, start_node(own) || !is_up(own), own->node.problem);
  if (is_up(own)) check_start(own);
}

static void tick(board *own) {
  const int needed_snapshot = own->node.upgrade.needs_snapshot && !own->node.deployment.is_stalled;
  watch_messages(own);
  const int32_t wait = mr_node_tick(&own->node);
  if (!is_up(own)) return;
  expect(own, wait >= 0, own->node.problem);
  own->ticks_at = board_time + (uint32_t)wait;
  const int can_compact =
      wait > 0 && !own->node.deployment.is_stalled && own->node.log.state.snapshot_index <= raft(own)->applied;
  expect(own, !can_compact || !needed_snapshot || !own->node.upgrade.needs_snapshot,
         "it delays the snapshot after a switch");
  check_history(own);
  check_flash(own);
}

static void step(board *own) {
  if (!own->is_started && own->starts_at <= board_time) switch_on(own);
  if (world.has_dates && board_time >= own->starts_at + DATE_DELAY && board_time >= world.offline_until)
    own->hardware.date_offset = world.date_offset;
  for (uint32_t ticks = 0; is_up(own) && own->hangs_until <= board_time; ticks++) {
    if (own->ticks_at > board_time && !board_has_datagram(&own->hardware)) break;
    expect(own, ticks < MAX_TICKS, "it never rests");
    tick(own);
  }
  if (count("faults: power cuts within a write", own->is_started && !is_up(own))) switch_off(own, ONE_OF(0, 300, 3000));
}

static int happens(uint32_t interval) { return interval > 0 && below(interval) == 0; }

void pass(uint32_t duration) {
  for (const uint64_t end = board_time + duration; board_time < end; board_time += STEP) {
    board *caller = any_board();
    if (is_up(caller) && happens(world.call_interval)) {
      for (uint32_t calls = below(30) == 0 ? 12 : 1; calls > 0; calls--)
        (below(3) == 0 ? begin_read : begin_command)(caller);
    }
    if (happens(world.fault_interval)) inject_fault();
    upload_chunk();
    try_majority();
    EACH_BOARD(each) step(each);
  }
}
