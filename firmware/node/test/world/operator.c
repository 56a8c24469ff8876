/*
 * The operator, who does only what the manual allows, but at any moment, and does not wait for one task before the
 * next.
 */
#include "world.h"

static void ignore(void *context, const mr_completion *completion) { (void)context, (void)completion; }

/* Follows a call of a node, and returns whether it was accepted. */
static int is_accepted(board *own, int32_t status, const char *task, uint32_t argument) {
  own->ticks_at = 0;
  if (status == METALRAFT_STATUS_OK) trace(own, "%s %u", task, argument);
  return status == METALRAFT_STATUS_OK;
}

void create_cluster(void) {
  board *first = world.boards;
  is_accepted(first, mr_node_create(&first->node, address_of(first->hardware.host), ignore, NULL),
              "creates a cluster of", 1);
}

int join(board *own) {
  char address[METALRAFT_BOARD_ADDRESS];
  const board *contact = below(2) ? leader() : any_board();
  const uint32_t host = world.has_key && below(2) ? 0 : contact->hardware.host;
  if (!is_up(own) || contact == own) return 0;
  strcpy(address, address_of(own->hardware.host));
  const int32_t status = mr_node_join(&own->node, host == 0 ? NULL : address_of(host), address, ignore, NULL);
  return count("operator: attempts to join", is_accepted(own, status, "joins by host", host));
}

int is_removed(const board *own) {
  if (leader() == NULL || mr_node_member(&leader()->node, own->id) != NULL) return 0;
  const metalraft_node *state = raft(leader());
  return state->commit >= world.applied && state->commit >= state->term_index &&
         state->commit >= state->configuration_index;
}

int remove_member(uint32_t id) {
  return count("operator: removals", is_accepted(leader(), mr_node_remove(&leader()->node, id), "removes node", id));
}

void add(board *own) {
  if (!is_accepted(leader(), mr_node_add(&leader()->node, own->id, address_of(own->hardware.host), 1), "adds node",
                   own->id))
    return;
  count(own->durable.last > 0 ? "operator: boards added again with their log" : "operator: blank boards added", 1);
}

int deploy(const mr_version *file) {
  uint8_t entry[METALRAFT_SWITCH_BYTES];
  mr_switch_write(entry, 0, file->sha256);
  const int32_t status = mr_pending_propose(&leader()->node, entry, sizeof entry, 0, ignore, NULL);
  return is_accepted(leader(), status,
                     file == file_of(file->number, 0) ? "deploys version" : "deploys the rival of version",
                     file->number);
}

/*
 * Stands for the Node member that deploys. It serves only the leader, and only until the switch: boards must pass the
 * file on.
 */
void upload_chunk(void) {
  board *own = leader();
  if (own == NULL || own->hangs_until > board_time || own->node.deployment.state != MR_DEPLOY_FETCHING) return;
  const mr_version *file = find_file(own->node.deployment.fetch.sha256);
  expect(own, file != NULL, "it fetches a file that does not exist");
  if (file->number <= world.version && file == file_of(file->number, 0)) return;
  const mr_rpc request = mr_fetch_request(&own->node.deployment.fetch);
  mr_rpc response = mr_wire_response(&own->node, &request, METALRAFT_STATUS_OK);
  mr_fetch_serve(&response, file->bytes, file->length, MR_FETCH_CHUNK);
  mr_deployment_rpc(&own->node, &response);
  own->ticks_at = 0;
}

/* A file holds only one earlier machine, and a board's log may need that of its present image. */
int flash(board *own, uint32_t version) {
  if (!is_up(own) || own->image >= version) return 0;
  /* An initial member keeps its first state once it has a term, even without an entry. */
  const int has_log = raft(own)->last > 0 || (raft(own)->term > 0 && raft(own)->members > 0);
  const int has_older_log = has_log && (version_of(own) + 1 < version || own->node.upgrade.needs_snapshot);
  /* A board that waits at a switch still runs the machine of its log. One that waits at a snapshot has lost it. */
  const int has_lost_machine = own->node.deployment.is_stalled && own->node.deployment.switch_index == 0;
  if (has_older_log && !has_lost_machine) return 0;
  switch_off(own, 500);
  own->image = version;
  if (version > world.flashed) world.flashed = version;
  return 1;
}

/*
 * The last version is kept for the end of the run. Without a key there are no deployments, and one upgrade by flashing.
 */
static void change_machine(board *own) {
  const uint32_t next = world.version + (world.version + 1 < VERSIONS);
  const uint32_t drawn = below(8);
  if (!world.has_key) count("operator: boards flashed", flash(own, 2));
  else if (world.prefers_flashing && below(8) != 0) count("operator: boards flashed", flash(own, next));
  else if (drawn < 3) count("operator: deployments", deploy(file_of(next, 0)));
  else if (drawn < 4) count("operator: deployments whose migration fails", deploy(file_of(world.version + 1, 1)));
  else if (drawn < 6) count("operator: withdrawals", world.deployed != NULL && deploy(file_of(world.version, 0)));
  else count("operator: boards flashed", flash(own, below(3) == 0 ? next : world.version));
}

void operate(void) {
  board *own = any_board(), *head = leader();
  if (head == NULL) return;
  if (world.is_typed && below(3) <= (uint32_t)world.prefers_flashing) {
    change_machine(own);
  } else if (mr_node_member(&head->node, own->id) == NULL) {
    if (below(3) == 0) add(own);
    else if (!join(own) && count("operator: boards erased", below(2) && is_removed(own))) erase(own);
  } else if (below(3) == 0) {
    const int32_t status = metalraft_transfer(&head->node.core, mr_node_now(&head->node), own->id);
    count("operator: transfers of the leadership", is_accepted(head, status, "transfers to node", own->id));
  } else if (!is_up(own) || below(2 * BOARDS) < raft(head)->members) {
    remove_member(own->id);
  }
}
