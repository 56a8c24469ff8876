/*
 * At each limit, the last accepted value works through many snapshots and restarts, and the next one is refused with
 * its reason.
 */
#include <stdio.h>
#include <string.h>

#include "bytes.h"
#include "internal.h"
#include "story.h"

/*
 * The smallest partitions of docs/guide/porting.md, and the smallest that a stored log of the store may have.
 */
enum { STORE_SECTORS = 14, SLOTS_SECTORS = 23, OLD_SECTORS = 10 };
/* With a key of one byte. */
enum { LONGEST_VALUE = 1283, KEY_OVERHEAD = 15 };
/* In ms. */
enum { MAX_SKEW = 30000, HOUR = 3600000 };
#define DATE INT64_C(1800000000000)

static uint32_t in_flight, applied;
static mr_completion last;

static void done(void *context, const mr_completion *completion) {
  (void)context;
  in_flight--;
  applied += completion->outcome == METALRAFT_DONE && completion->code == MR_KV_APPLIED;
  last = *completion;
}

static int32_t submit(uint32_t id, const char *key, uint32_t length) {
  static const uint8_t value[MR_NODE_MESSAGE];
  uint8_t command[MR_NODE_MESSAGE];
  const int32_t status = mr_node_submit(cluster_board(id), command,
                                        mr_kv_encode_put(command, sizeof command, key, value, length), done, NULL);
  in_flight += status == METALRAFT_STATUS_OK;
  return status;
}

/* Returns the store's code, or the status of the refusal. */
static int32_t put(uint32_t id, const char *key, uint32_t length) {
  int32_t status;
  AWAIT((status = submit(id, key, length)) != METALRAFT_STATUS_BUSY);
  cluster_settle();
  AWAIT(in_flight == 0);
  EXPECT(last.outcome != METALRAFT_UNKNOWN);
  return status != METALRAFT_STATUS_OK ? status : last.outcome == METALRAFT_DONE ? last.code : last.status;
}

static void start_three(uint32_t sectors) {
  for (uint32_t id = 1; id <= 3; id++) cluster_start(id, 3, sectors);
  story_lead(1);
}

static void expect_no_start(uint32_t id, uint32_t sectors, const char *reason) {
  cluster_allow_failure(id);
  cluster_start(id, 0, sectors);
  EXPECT(strstr(cluster_board(id)->problem, reason) != NULL);
  cluster_allow_failure(0);
}

/* Board 1 takes as many writes at once as it can. Board 3 misses some, and all lose their power now and then. */
static void live_long(void) {
  for (uint32_t round = 1; round <= 300; round++) {
    const uint32_t length = round % 3 == 0 ? LONGEST_VALUE : round * 37 % 500;
    while (submit(1, "a", length) == METALRAFT_STATUS_OK) continue;
    EXPECT(put(2, "a", length) == MR_KV_APPLIED);
    if (round % 20 == 10) cluster_switch_off(3);
    if (round % 20 == 10 + round / 20 % 9) cluster_restart(3);
    if (round % 50 != 0) continue;
    for (uint32_t id = 1; id <= 3; id++) cluster_restart(id);
    story_lead(1);
  }
  AWAIT(story_agree(1, 2) && story_agree(1, 3));
}

static void smallest_partition(void) {
  expect_no_start(1, STORE_SECTORS - 1, "too small");
  start_three(STORE_SECTORS);
  const uint32_t rest = MR_KV_BYTES - 3 * LONGEST_VALUE - 4 * KEY_OVERHEAD;
  EXPECT(put(1, "b", LONGEST_VALUE) == MR_KV_APPLIED && put(2, "c", LONGEST_VALUE) == MR_KV_APPLIED &&
         put(3, "d", rest) == MR_KV_APPLIED);
  live_long();
  EXPECT(put(1, "d", rest + 1) == MR_KV_OVER_LIMIT);
  for (uint32_t id = 1; id <= 2; id++) EXPECT(put(id, "a", LONGEST_VALUE + 1) == METALRAFT_STATUS_TOO_LARGE);
}

static void smallest_with_slots(void) {
  story_use_files();
  expect_no_start(1, SLOTS_SECTORS - 1, "too small");
  for (uint32_t id = 1; id <= 3; id++) story_flash(id, LARGE);
  start_three(SLOTS_SECTORS);
  for (uint32_t i = 0; i < 2000; i++) EXPECT(story_says(1 + i % 3, "add 1", "ok"));
  for (uint32_t id = 1; id <= 3; id++) cluster_restart(id);
  for (uint32_t id = 1; id <= 3; id++) EXPECT(story_says(id, "total", "value 2000"));
}

static void old_partition(void) {
  uint8_t entry[METALRAFT_ENTRY_SIZE] = {[METALRAFT_ENTRY_OFFSET_KIND] = METALRAFT_ENTRY_KIND_NOOP};
  mr_flash_log *log = &cluster_board(1)->log;
  for (uint32_t id = 1; id <= 3; id++) {
    expect_no_start(id, OLD_SECTORS, "too small");
    EXPECT(mr_flash_log_hard_state(&cluster_board(id)->log, 0, 0) == MR_FLASH_OK);
    cluster_restart(id);
  }
  EXPECT(story_says(1, "create a:1", "ok"));
  AWAIT(put(1, "a", 100) == MR_KV_APPLIED && log->state.snapshot_index > 0);
  mr_put_u64(entry, log->state.term);
  while (mr_flash_log_append(log, log->state.last + 1, entry, sizeof entry) == MR_FLASH_OK) continue;
  cluster_restart(1);
  AWAIT(story_says(1, "add 2 b:1", "ok"));
  AWAIT(story_says(1, "add 3 c:1", "ok"));
  live_long();
}

/*
 * A cluster of one wrote this small flash, until it stopped with a full log. The path is from the repository's root.
 */
static void released_partition(void) {
  FILE *file = fopen("tests/firmware/small-log-1.1.0.flash", "rb");
  expect_no_start(1, OLD_SECTORS, "too small");
  const nor_model *flash = cluster_board(1)->platform->flash->context;
  EXPECT(file != NULL && fread(flash->cells, flash->device.sector_size, OLD_SECTORS, file) == OLD_SECTORS);
  fclose(file);
  for (uint32_t start = 0; start < 5; start++) {
    cluster_restart(1);
    story_lead(1);
    EXPECT(story_says(1, "get release", "1.1.0"));
    for (uint32_t i = 0; i < 50; i++) EXPECT(put(1, "a", LONGEST_VALUE) == MR_KV_APPLIED);
  }
}

static void join_late(void) {
  start_three(CLUSTER_SECTORS);
  for (uint32_t i = 0; i < 600; i++) EXPECT(put(1, "a", i) == MR_KV_APPLIED);
  cluster_start(4, 0, STORE_SECTORS);
  EXPECT(story_says(1, "add 4 d:1", "ok"));
  AWAIT(story_says(4, "members", "4 voter") && story_agree(1, 4));
}

static void fill_joiners_log(uint32_t to, const uint8_t *bytes, uint32_t length) {
  (void)bytes, (void)length;
  if (to == 4 && cluster_board(4)->core.state->members == 0) cluster_board(4)->needs_room = 1;
}

/*
 * The leader has no snapshot yet, so the joiner fills its log several times before an entry names any member. A Node
 * member would lead so. A board would take a snapshot for a small log, so this one is large, and only seems full.
 */
static void join_without_members(void) {
  start_three(CLUSTER_SECTORS);
  cluster_switch_off(3);
  for (uint32_t i = 0; i < 200; i++) EXPECT(put(1, "a", 200) == MR_KV_APPLIED);
  cluster_start(4, 0, CLUSTER_SECTORS);
  mr_hello_send(cluster_board(4), 1);
  cluster_settle();
  cluster_listen(fill_joiners_log);
  cluster_cut_power(4, 200);
  EXPECT(story_says(1, "add 4 d:1", "ok"));
  AWAIT(!cluster_has_power(4));
  cluster_restart(4);
  EXPECT(cluster_board(4)->core.state->snapshot_index > 0 && cluster_board(4)->core.state->members == 0);
  AWAIT(story_says(4, "members", "4 voter"));
  story_lead(4);
  cluster_restart(3);
  AWAIT(story_agree(1, 3) && story_says(3, "members", "4 voter"));
  EXPECT(cluster_board(3)->counts.installs == 1);
}

static uint32_t snapshot_bytes = MR_FLASH_IMAGE_BYTES - METALRAFT_BOARD_CONFIGURATION;

static void write_padded(void *store, metalraft_writer *writer) {
  writer->write(writer, store, sizeof(mr_kv));
  for (uint32_t at = sizeof(mr_kv); at < snapshot_bytes; at++) writer->write(writer, "", 1);
}

static int32_t read_padded(void *store, metalraft_reader *reader) {
  return reader->length == snapshot_bytes ? reader->read(reader, store, sizeof(mr_kv)) : MR_KV_FOREIGN;
}

static metalraft_machine padded_store(uint32_t id) {
  static mr_kv stores[CLUSTER_BOARDS + 1];
  metalraft_machine machine = mr_kv_machine(&stores[id]);
  machine.max_snapshot_bytes = snapshot_bytes;
  machine.snapshot = write_padded;
  machine.restore = read_padded;
  return machine;
}

static void largest_snapshot(void) {
  cluster_run(padded_store);
  start_three(SLOTS_SECTORS);
  live_long();
  snapshot_bytes++;
  expect_no_start(4, CLUSTER_SECTORS, "MR_FLASH_PIECES");
}

static void requests_in_flight(void) {
  start_three(CLUSTER_SECTORS);
  for (uint32_t round = 0; round < 200; round++) {
    const uint32_t id = 1 + round % 3;
    for (uint32_t i = 0; i < MR_NODE_PENDING; i++) EXPECT(submit(id, "a", 1) == METALRAFT_STATUS_OK);
    EXPECT(story_says(id, "put a b", "busy"));
    AWAIT(in_flight == 0);
    EXPECT(applied == (round + 1) * MR_NODE_PENDING);
  }
}

static void largest_file(void) {
  static const uint8_t file[8192 - 256];
  cluster_fit_slots(1, 4);
  const mr_slots slots = {&cluster_slots(1)->device, cluster_slots(1)->cells};
  mr_rpc response = {.payload = file, .length = sizeof file, .index = sizeof file};
  for (uint32_t i = 0; i < 20; i++)
    EXPECT(mr_fetch_take(&(mr_fetch){.slot = i % 2}, &slots, &response) == MR_FETCH_WHOLE);
  for (uint32_t slot = 0; slot < 2; slot++) EXPECT(memcmp(mr_slot_file(&slots, slot), file, sizeof file) == 0);
  response.index++;
  EXPECT(mr_fetch_take(&(mr_fetch){.slot = 0}, &slots, &response) == MR_FETCH_TOO_LARGE);
}

static void sessions_after_years(void) {
  story_use_files();
  start_three(CLUSTER_SECTORS);
  mr_aead *aead = cluster_board(1)->options.aead;
  aead->uses = UINT32_MAX - 10;
  for (uint32_t i = 2; i < MR_AEAD_PEERS; i++) aead->peers[i] = (mr_aead_peer){.id = 100 + i, .used = aead->uses};
  story_pass(20);
  mr_aead_want(aead, 4);
  EXPECT(mr_aead_has_session(aead, 2) && mr_aead_has_session(aead, 3));
}

static uint64_t date_of(uint32_t id) { return cluster_board(id)->platform->date(cluster_board(id)->platform->context); }

static uint64_t next_stamp(void) {
  EXPECT(story_says(1, "add 1", "ok"));
  return cluster_board(1)->options.machine->extension->status->time;
}

static void skewed_leader(void) {
  static const int64_t skews[] = {MAX_SKEW, -MAX_SKEW, MAX_SKEW + 1, -MAX_SKEW - 1};
  story_use_files();
  start_three(CLUSTER_SECTORS);
  for (uint32_t i = 0; i < 4; i++) {
    for (uint32_t id = 1; id <= 3; id++) cluster_set_date(id, DATE + i * HOUR + (id == 1 ? skews[i] : 0));
    story_pass(40);
    EXPECT(next_stamp() == date_of(i < 2 ? 1 : 2));
  }
}

static void date_set_back(void) {
  story_use_files();
  cluster_start(1, 1, CLUSTER_SECTORS);
  story_lead(1);
  for (uint32_t excess = 0; excess <= 1; excess++) {
    cluster_set_date(1, DATE);
    const uint64_t stamp = next_stamp();
    story_pass(1);
    cluster_set_date(1, DATE - CLUSTER_HEARTBEAT - MAX_SKEW - excess);
    EXPECT(next_stamp() == stamp + excess * CLUSTER_HEARTBEAT);
  }
}

const story stories[] = {
    {"keep a full store with the longest writes in the smallest partition", smallest_partition},
    {"keep a large machine in the smallest partition with slots", smallest_with_slots},
    {"go on with a smaller log that is stored and full", old_partition},
    {"open a stored log that is small and full", released_partition},
    {"join after 600 commands", join_late},
    {"join a log that is longer than their partition", join_without_members},
    {"keep the largest snapshot", largest_snapshot},
    {"take eight commands at once", requests_in_flight},
    {"store a file that fills a slot", largest_file},
    {"evict the idle session after 2^32 datagrams", sessions_after_years},
    {"stamp the leader's date until it is over 30 s off", skewed_leader},
    {"wait for a date that is set back by up to 30 s", date_set_back},
    {NULL, NULL},
};
