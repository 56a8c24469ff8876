/* Overlaps that the seeded world reaches rarely or never. Board 1 leads at first. */
#include "internal.h"
#include "story.h"
#include "wasm_text.h"

#define SMALL_LOG_SECTORS 14u
#define SMALLEST_WITH_SLOTS 23u
#define DATE UINT64_C(1800000000000)

/* The boards that have no link to board 1, as bits. */
static uint32_t cut_off;
static uint32_t completions;

static uint32_t without_links(uint32_t from, uint32_t to, const uint8_t *bytes) {
  (void)bytes;
  return (from != 1 && to != 1) || (cut_off & (1u << from | 1u << to)) == 0;
}

static void start_three(uint32_t sectors) {
  for (uint32_t id = 1; id <= 3; id++) cluster_start(id, 3, sectors);
  cluster_disturb(without_links);
  story_lead(1);
}

static void expect_not_done(void *context, const mr_completion *completion) {
  (void)context;
  EXPECT(completion->outcome != METALRAFT_DONE);
  completions++;
}

/*
 * Board 1 is cut off with 40 uncommitted entries, and returns after its successor has committed 20 values of this
 * length.
 */
static void depose(uint32_t value_length) {
  static const uint8_t value[MR_NODE_MESSAGE];
  uint8_t command[MR_NODE_MESSAGE];
  uint32_t length = mr_kv_encode_put(command, sizeof command, "lost", value, 1);
  start_three(SMALL_LOG_SECTORS);
  cut_off = UINT32_MAX;
  for (uint32_t i = 0; i < 40; i++) {
    if (i < MR_NODE_PENDING)
      EXPECT(mr_node_submit(cluster_board(1), command, length, expect_not_done, NULL) == METALRAFT_STATUS_OK);
    else EXPECT(metalraft_propose(&cluster_board(1)->core, command, length) == METALRAFT_STATUS_OK);
  }
  AWAIT(cluster_board(2)->core.state->leader > 1);
  mr_node *successor = cluster_board(cluster_board(2)->core.state->leader);
  for (uint32_t i = 0; i < 20; i++) {
    length = mr_kv_encode_put(command, sizeof command, i == 0 ? "first" : "later", value, value_length);
    EXPECT(metalraft_propose(&successor->core, command, length) == METALRAFT_STATUS_OK);
    cluster_settle();
  }
  EXPECT(completions == 0);
  cut_off = 0;
  AWAIT(completions == MR_NODE_PENDING && story_agree(1, 2));
}

static void replace_by_entries(void) {
  depose(1);
  EXPECT(cluster_board(1)->counts.installs == 0);
}

static void replace_by_snapshot(void) {
  depose(1000);
  EXPECT(cluster_board(1)->counts.installs == 1);
}

static uint32_t without_responses(uint32_t from, uint32_t to, const uint8_t *bytes) {
  (void)to;
  return from != 1 || bytes[MR_FRAME_HEADER + METALRAFT_HEADER_OFFSET_KIND] != (MR_RPC_PROPOSE | MR_RPC_RESPONSE);
}

/*
 * Board 3 gets no response to a command that has run. Five other members evict its session before it turns to the next
 * leader.
 */
static void evict_in_doubt(void) {
  uint8_t entry[2 * METALRAFT_ENVELOPE_BYTES] = {0};
  metalraft_buffer call = {entry + METALRAFT_ENVELOPE_BYTES, METALRAFT_ENVELOPE_BYTES, 0};
  story_use_files();
  cluster_aead(NULL);
  start_three(CLUSTER_SECTORS);
  cluster_disturb(without_responses);
  EXPECT(mr_wasm_encode(cluster_board(3)->options.machine, "add 1", &call));
  EXPECT(mr_node_submit(cluster_board(3), call.bytes, call.length, expect_not_done, NULL) == METALRAFT_STATUS_OK);
  story_pass(2);
  mr_put_u32(entry, METALRAFT_ENVELOPE_MAGIC);
  for (uint32_t member = 11; member <= 15; member++) {
    mr_put_u32(entry + METALRAFT_ENVELOPE_MEMBER, member);
    EXPECT(mr_clock_propose(cluster_board(1), entry, METALRAFT_ENVELOPE_BYTES + call.length) == METALRAFT_STATUS_OK);
  }
  story_lead(2);
  EXPECT(completions == 1 && story_says(3, "total", "value 6"));
}

static void expect_next_machine(void *node, const mr_completion *completion) {
  EXPECT(completion->outcome == METALRAFT_DONE && mr_machine_versions(node)->running->number == 2);
  completions++;
}

/* Board 3 hears in one tick that its read is confirmed, and that a switch is committed whose file it lacks. */
static void read_at_switch(void) {
  uint8_t entry[METALRAFT_SWITCH_BYTES];
  story_use_files();
  for (uint32_t id = 1; id <= 2; id++) story_flash(id, V2);
  start_three(CLUSTER_SECTORS);
  mr_switch_write(entry, cluster_board(1)->core.state->last + 1, story_sha256(V2));
  EXPECT(metalraft_propose(&cluster_board(1)->core, entry, sizeof entry) == METALRAFT_STATUS_OK);
  EXPECT(mr_node_read(cluster_board(3), METALRAFT_READ_KIND_INDEX, expect_next_machine, cluster_board(3)) ==
         METALRAFT_STATUS_OK);
  cluster_tick(3);
  cluster_tick(1);
  cluster_tick(2);
  /* A heartbeat brings the commit index along with the confirmation. */
  cluster_pass();
  cluster_tick(1);
  cluster_tick(3);
  EXPECT(cluster_board(3)->deployment.is_stalled);
  AWAIT(completions == 1);
}

/* Board 3 says hello, and gets no message of the core. */
static uint32_t without_entries(uint32_t from, uint32_t to, const uint8_t *bytes) {
  (void)from;
  return to != 3 || mr_rpc_is_rpc(bytes + MR_FRAME_HEADER);
}

/*
 * The switch comes before board 3 has an entry. Then board 2 fails, and long commands use up the leader's limit on
 * uncommitted bytes.
 */
static void empty_voter(void) {
  static const uint8_t entry[1000];
  story_use_files();
  cluster_aead(NULL);
  cluster_disturb(without_entries);
  for (uint32_t id = 1; id <= 3; id++) story_flash(id, V2);
  for (uint32_t id = 1; id <= 3; id++) cluster_start(id, 3, SMALLEST_WITH_SLOTS);
  AWAIT(mr_machine_versions(cluster_board(1))->running->number == 2);
  cluster_switch_off(2);
  for (uint32_t length = sizeof entry; length > 0; length /= 2) {
    while (mr_clock_propose(cluster_board(1), entry, length) == METALRAFT_STATUS_OK) continue;
  }
  EXPECT(cluster_board(1)->core.state->first == 1 && cluster_board(3)->core.state->last == 0);
  cluster_disturb(NULL);
  AWAIT(story_agree(1, 3));
  EXPECT(story_says(3, "add 1", "ok"));
}

static void start_four(void) {
  story_use_files();
  start_three(CLUSTER_SECTORS);
  cluster_start(4, 0, CLUSTER_SECTORS);
  EXPECT(story_says(1, "add 4 d:1", "ok"));
  story_pass(20);
  EXPECT(story_says(2, "members", "4 voter"));
}

static void expect_bad_configuration(void *context, const mr_completion *completion) {
  EXPECT(completion->status == METALRAFT_STATUS_BAD_CONFIGURATION);
  expect_not_done(context, completion);
}

static void join_as_erased_voter(void) {
  start_four();
  cut_off = 1u << 4;
  cluster_remove(4);
  cluster_start(4, 0, CLUSTER_SECTORS);
  EXPECT(mr_node_join(cluster_board(4), NULL, "d:1", expect_bad_configuration, NULL) == METALRAFT_STATUS_OK);
  AWAIT(completions == 1);
}

static void date_of_half(void) {
  start_four();
  for (uint32_t id = 1; id <= 3; id++) {
    cluster_set_date(id, DATE);
    story_pass(40);
    EXPECT(story_says(1, "add 1", "ok") && (mr_machine_status(cluster_board(1))->time >= DATE) == (id == 3));
  }
}

const story stories[] = {
    {"confirm no command that a new leader has replaced", replace_by_entries},
    {"take a snapshot in place of a longer log of an old term", replace_by_snapshot},
    {"do not repeat a command whose session is evicted", evict_in_doubt},
    {"hold a read until they have the file of a committed switch", read_at_switch},
    {"catch up an empty voter that the majority needs after a switch", empty_voter},
    {"refuse the join of an erased voter under its old id", join_as_erased_voter},
    {"take no date from half of the voters", date_of_half},
    {NULL, NULL},
};
