/** The final check after the faults: the cluster commits one more command, and all nodes reach the same state. */

import { encodeCommand } from "../../host/kv/command.js";
import type { KvCluster, KvIncarnation } from "./requester.js";
import { within } from "./waiting.js";

/** How long to wait for the response to the final command before proposing another, in ms. */
const TIMEOUT = 1000;

/** @throws {WaitTimeoutError} unless the cluster commits one more command, and all nodes reach the same state */
export async function settle(cluster: KvCluster): Promise<void> {
  const committed = await commit(cluster);
  const incarnations = await cluster.until("all nodes have applied the whole log", () => {
    const all = cluster.ids.map((id) => cluster.get(id));
    const first = all[0]?.node.status.applied ?? 0;
    return first >= committed && all.every((incarnation) => hasApplied(incarnation, first)) ? all : undefined;
  });
  const [first, ...others] = incarnations.flatMap((incarnation) => incarnation ?? []);
  const digest = first?.machine.inner.digest();
  for (const { machine, node } of others) {
    if (machine.inner.digest() === digest) continue;
    const { applied, id } = node.status;
    cluster.checker.breaks(`the states of nodes ${first?.node.status.id} and ${id} differ at index ${applied}`);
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
    void within(TIMEOUT, node.propose(command)).then((attempt) => {
      isAsked = false;
      if (attempt.kind === "ok") committed = attempt.value.index;
    });
    return committed;
  });
}

/** Whether a node is up and has applied its whole log, which ends at this index. */
function hasApplied(incarnation: KvIncarnation | undefined, last: number): boolean {
  if (incarnation === undefined) return false;
  const { applied, lastIndex } = incarnation.node.status;
  return applied === last && lastIndex === last;
}
