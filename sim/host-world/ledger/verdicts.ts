/**
 * The rule "verdicts": after a comparison, no two of its members serve different states, and a member that has lost
 * sends no snapshot.
 */

import { Header, MessageKind } from "../../../host/core/abi.js";
import type { RaftNodeOptions } from "../../../host/node/raft-node.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import type { QueuedMachine } from "../../../host/replica/state/queued-machine.js";
import type { World } from "../kernel/world.js";
import { before } from "./before.js";
import { stateOf, type View } from "./oracle.js";

interface Host {
  readonly id: number;
  readonly up: RunningReplica | undefined;
  readonly view: View | undefined;
}

/** By replica, the last comparison that it has taken part in, and the state that it really had there. */
const judged = new WeakMap<RunningReplica, { readonly round: string; readonly state: string }>();

/** A member that waits for the copy of a resync runs no call on its old state. */
function serves({ node, operations }: RunningReplica): boolean {
  return !node.isCorrupt && operations.standing.name !== "copying";
}

/** Checks each verdict that a member's node receives, and each snapshot that it sends. */
export function watchVerdicts(
  world: Pick<World, "probe" | "violate"> & { readonly members: readonly Host[] },
  host: Host,
  options: RaftNodeOptions<void>,
): RaftNodeOptions<void> {
  const { comparedState, comparison, transport } = options;
  before(transport, "send", (to: number, message: Uint8Array) => {
    if (message[Header.kind] === MessageKind.INSTALL_SNAPSHOT && host.up?.node.isCorrupt === true)
      world.violate("verdicts", `member ${host.id} is known to differ, and sends its snapshot to member ${to}`);
  });
  if (comparedState === undefined || comparison === undefined) return options;
  let view: View | undefined;
  /** The digests since the last result. The rounds of two leaders may overlap, and a result does not name its own. */
  let digests = 0;
  const onResult = (differing: readonly number[], compared: readonly number[]) => {
    comparison.onResult?.(differing, compared);
    const { id, up } = host;
    if (up === undefined || view === undefined || !compared.includes(id)) return;
    const isAmbiguous = digests > 1;
    digests = 0;
    if (isAmbiguous) return void judged.delete(up);
    const { isProven, resync } = up.operations.parts.record.facts;
    const { disputed = [], largestGroup } = up.node.health.corruption ?? {};
    // The members of a cluster that began with an earlier release may all serve.
    if (!serves(up) || (disputed.length > 0 && isProven !== true)) return void judged.delete(up);
    const own = { round: `${view.index}/${compared}/${differing}/${resync?.number}`, state: stateOf(view) };
    judged.set(up, own);
    if (largestGroup !== undefined) world.probe("verdicts without a majority");
    for (const other of world.members) {
      const theirs = other.up !== undefined && serves(other.up) ? judged.get(other.up) : undefined;
      if (theirs?.round === own.round && theirs.state !== own.state)
        world.violate("verdicts", `members ${id} and ${other.id} were compared, and serve different states`);
    }
  };
  return {
    ...options,
    comparison: { ...comparison, onResult },
    comparedState() {
      digests++;
      (options.machine as QueuedMachine).run(() => (view = host.view));
      return comparedState();
    },
  };
}
