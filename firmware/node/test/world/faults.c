/*
 * The faults. Datagrams are lost, doubled, late or damaged, and links fail in one direction or both. Boards hang,
 * restart, get new addresses, and lose a bit of a slot. Power fails between two ticks or within a write, on one board
 * or on all. It may return hours later, and before the date does.
 */
#include "world.h"

/* The writes at which a power cut can aim. */
enum { AT_ANY, AT_ERASE, AT_VOTE, AT_SNAPSHOT, AT_INSTALL, AT_CHANGE, AT_FILE, AT_SLOT_HEAD, AT_SWITCH, AIMS };

/* Each aim waits for the next such write of any board. */
static int is_aimed[AIMS];

static int is_disturbed(void) { return below(100) < world.disturbance; }

static void deliver(const board *from, board *to, const uint8_t *bytes, uint32_t length) {
  uint8_t copy[sizeof to->node.datagram];
  const uint32_t delay = count("faults: late datagrams", is_disturbed()) ? below(ONE_OF(50, 50, 500, 6000)) : 0;
  memcpy(copy, bytes, length);
  if (count("faults: damaged datagrams", is_disturbed() && below(8) == 0)) copy[below(length)] ^= 4;
  board_enqueue(&to->hardware.inbox, board_time + STEP + delay, from->hardware.host, copy, length);
}

void transmit(board_hardware *hardware, uint32_t host, const uint8_t *bytes, uint32_t length) {
  board *from = BOARD_OF(hardware, hardware);
  /* A board without a host is only tried. */
  if (!is_up(from) || hardware->host == 0) return;
  if (world.is_typed && from->wasm.newest->version.number > from->prepared)
    from->prepared = from->wasm.newest->version.number;
  EACH_BOARD(to) {
    if ((host != BOARD_BROADCAST && host != to->hardware.host) || from->cut_until[to - world.boards] > board_time ||
        !is_up(to))
      continue;
    if (!count("faults: lost datagrams", is_disturbed())) deliver(from, to, bytes, length);
    if (count("faults: doubled datagrams", is_disturbed())) deliver(from, to, bytes, length);
  }
}

void before_write(void *context, nor_model *nor, uint32_t address, const uint8_t *bytes, uint32_t length) {
  const board *own = context;
  const mr_node *node = &own->node;
  const int is_slot = nor == &own->hardware.slot_flash;
  (void)length;
  const struct {
    const char *name;
    int matches;
    /* The power fails within so many writes. */
    uint32_t writes;
  } aims[AIMS] = {
      [AT_ANY] = {"aimed power cuts: any write", 1, 40},
      [AT_ERASE] = {"aimed power cuts: an erase", bytes == NULL, 3},
      [AT_VOTE] = {"aimed power cuts: a vote", raft(own)->vote != node->log.state.vote, 2},
      [AT_SNAPSHOT] = {"aimed power cuts: a snapshot", node->log.incoming_id != 0, 20},
      [AT_INSTALL] = {"aimed power cuts: the end of a leader's snapshot", raft(own)->incoming_done != 0, 6},
      [AT_CHANGE] = {"aimed power cuts: an uncommitted change of members",
                     raft(own)->configuration_index > raft(own)->commit, 3},
      [AT_FILE] = {"aimed power cuts: a fetched file", is_slot, 60},
      [AT_SLOT_HEAD] = {"aimed power cuts: the head of a slot",
                        is_slot && address % (sizeof own->hardware.slot_cells / 2) == 0, 2},
      [AT_SWITCH] = {"aimed power cuts: a switch", node->upgrade.needs_snapshot, 20},
  };
  for (uint32_t aim = 0; aim < AIMS && nor->power == 0; aim++) {
    if (!is_aimed[aim] || !count(aims[aim].name, aims[aim].matches)) continue;
    is_aimed[aim] = below(3) == 0;
    nor->power = 1 + below(aims[aim].writes);
    trace(own, "%s", aims[aim].name);
  }
}

static void cut_links(board *own, uint32_t duration) {
  const int is_partial = below(3) == 0;
  trace(own, "is %scut off for %u ms", is_partial ? "partly " : "", duration);
  EACH_BOARD(other) {
    if (!is_partial || below(2)) own->cut_until[other - world.boards] = board_time + duration;
    if (!is_partial || below(2)) other->cut_until[own - world.boards] = board_time + duration;
  }
}

/* The leader hands over amid commands, and hears nothing more. Its successor is elected long before it notices. */
static void depose(board *own, const board *successor, uint32_t duration) {
  trace(own, "transfers to node %u, and is deaf for %u ms", successor->id, duration);
  metalraft_transfer(&own->node.core, mr_node_now(&own->node), successor->id);
  EACH_BOARD(other) {
    other->cut_until[own - world.boards] = board_time + duration;
    if (is_up(other)) begin_command(other);
  }
}

/* Only while two other members have the file, and so stay a source of it. */
static int damage_slot(board *own) {
  uint32_t sources = 0;
  EACH_BOARD(each) {
    if (each->may_lack_file || !is_up(each)) return 0;
    sources += each != own && raft(each)->applied == world.applied && mr_node_member(&each->node, each->id) != NULL;
  }
  if (!world.is_typed || sources < 2 || raft(own)->members < 3 || own->wasm.running->version.slot == MR_SLOTS) return 0;
  const uint8_t *file = mr_slot_file(&own->hardware.slots, own->wasm.running->version.slot);
  const uint32_t version = version_of(own);
  switch_off(own, 0);
  own->hardware.slot_cells[file - own->hardware.slot_cells + below(1000)] ^= 1;
  own->may_lack_file = 1;
  own->damaged_version = version;
  trace(own, "has a damaged slot");
  return 1;
}

void cut_all_power(uint32_t skipped, uint32_t offline) {
  trace(NULL, "the power fails for %u ms more, and the date stays away for %u ms", skipped, offline);
  EACH_BOARD(each) {
    if (each->is_started) switch_off(each, below(2000));
  }
  world.date_offset += skipped;
  world.offline_until = board_time + offline;
}

void inject_fault(void) {
  static uint32_t last_host = BOARDS;
  board *own = leader() != NULL && below(3) == 0 ? leader() : any_board();
  const uint32_t duration = below(ONE_OF(300, 4000, 4000, 20000));
  const uint32_t drawn = below(20);
  if (!own->is_started) return;
  if (drawn < 6) {
    is_aimed[below(AIMS)] = 1;
  } else if (count("faults: boards cut off", drawn < 9)) {
    cut_links(own, duration);
  } else if (count("faults: boards that hang", drawn < 11)) {
    trace(own, "hangs for %u ms", duration);
    own->hangs_until = board_time + duration;
  } else if (count("faults: restarts", drawn < 13)) {
    /* After an orderly stop, the outcomes of its calls count. */
    if (is_up(own) && below(2)) mr_node_stop(&own->node);
    switch_off(own, duration);
  } else if (count("faults: power cuts of all boards", drawn == 13)) {
    cut_all_power(ONE_OF(0, HOUR), duration);
  } else if (count("faults: new addresses", drawn == 14 && world.has_key)) {
    switch_off(own, duration);
    own->hardware.host = ++last_host;
  } else if (count("faults: leaders deposed without their knowledge", drawn > 15 && leader() != NULL)) {
    depose(leader(), own, duration);
  } else {
    count("faults: damaged slots", damage_slot(own));
  }
}

void end_faults(void) {
  trace(NULL, "the faults end");
  world.disturbance = world.fault_interval = 0;
  world.offline_until = 0;
  memset(is_aimed, 0, sizeof is_aimed);
  EACH_BOARD(each) {
    memset(each->cut_until, 0, sizeof each->cut_until);
    each->hardware.log.power = 0;
    if (each->hangs_until > board_time) each->hangs_until = board_time;
    if (!each->is_started) each->starts_at = 0;
  }
}
