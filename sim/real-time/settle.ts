/** What must happen once the faults are over: the cluster commits one more command, and all nodes reach the same
 * state. */

import { encodeCommand } from "../../host/kv/command.js";
import type { KvCluster, KvLife } from "./requester.js";
import { within } from "./waiting.js";

/** How long to wait for the response to that command before proposing another, in ms. */
const PATIENCE = 1000;

/** @throws {PatienceError} if it does not happen */
export async function settle(cluster: KvCluster): Promise<void> {
  const committed = await commit(cluster);
  const lives = await cluster.until("all nodes have applied the whole log", () => {
    const all = cluster.ids.map((id) => cluster.get(id));
    const first = all[0]?.node.status.applied ?? 0;
    return first >= committed && all.every((life) => hasApplied(life, first)) ? all : undefined;
  });
  const [first, ...others] = lives.flatMap((life) => life ?? []);
  const digest = first?.machine.inner.digest();
  for (const { machine, node } of others) {
    if (machine.inner.digest() === digest) continue;
    const { applied, id } = node.status;
    cluster.watch.breaks(`the states of nodes ${first?.node.status.id} and ${id} differ at index ${applied}`);
  }
}

/** @returns the command's index */
async function commit(cluster: KvCluster): Promise<number> {
  const command = encodeCommand({ kind: "put", key: "end", value: new Uint8Array(1) });
  let committed: number | undefined;
  let isAsked = false;
  return cluster.until("a command is committed after the faults", () => {
    const node = cluster.get(cluster.leader() ?? 0)?.node;
    if (node === undefined || isAsked) return committed;
    isAsked = true;
    void within(PATIENCE, node.propose(command)).then((attempt) => {
      isAsked = false;
      if (attempt.kind === "ok") committed = attempt.value.index;
    });
    return committed;
  });
}

/** Whether a node is up and has applied its whole log, which ends at this index. */
function hasApplied(life: KvLife | undefined, last: number): boolean {
  if (life === undefined) return false;
  const { applied, lastIndex } = life.node.status;
  return applied === last && lastIndex === last;
}
