/** The load of the benchmarks: commands that are applied on all nodes of a cluster before the next ones. */

import type { InProcessCluster } from "../../host/cli/bench/in-process.js";
import { StatusCode } from "../../host/core/abi.js";
import { type CoreNode, statusName } from "../../host/core/node.js";

const PAYLOAD = 16;
/** Ticks after which commands that are not applied never will be. */
const MAX_TICKS = 8;

/** Commits so many commands, `batch` of them before each flush. */
export function commitOnAll(cluster: InProcessCluster, batch: number, commits: number): void {
  const { instance, leader, nodes } = cluster;
  const { propose } = instance.exports;
  // Any bytes will do.
  const { handle, inbox: command } = leader;
  for (let done = 0; done < commits; done += batch) {
    for (let i = 0; i < batch; i++) {
      const status = propose(handle, command, PAYLOAD);
      if (status !== StatusCode.OK) throw new Error(`the leader refused a proposal: ${statusName(status)}`);
    }
    const { last } = leader;
    for (let rounds = 0; !isAppliedOn(nodes, last); rounds++) {
      if (rounds === MAX_TICKS) throw new Error("the commands are not applied on all nodes");
      cluster.round();
    }
  }
}

/** Whether all nodes have applied the entry. A loop, because a closure for each look would be a twentieth of what is measured. */
function isAppliedOn(nodes: readonly CoreNode[], index: number): boolean {
  for (const node of nodes) if (node.applied < index) return false;
  return true;
}
