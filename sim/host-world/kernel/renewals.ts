/** The fault `renewal`: equal states give different snapshots, and a leader renews its snapshot while it sends it. */

import { Header, MessageKind } from "../../../host/core/abi.js";
import type { RaftNode } from "../../../host/node/raft-node.js";
import type { Incarnation } from "./incarnation.js";
import type { Rng } from "./rng.js";
import type { World } from "./world.js";

/** The least length of a padding, which takes several chunks. */
const PADDING_BYTES = 12_000;

/** Draws bytes to put before a state. They repeat their own length, so the parts of two paddings do not fit. */
export function drawPadding(random: Pick<Rng, "below">): Uint8Array {
  return paddingOf(PADDING_BYTES + random.below(PADDING_BYTES));
}

/** The state after a padding; undefined if that is a mixture. */
export function withoutPadding(snapshot: Uint8Array): Uint8Array | undefined {
  const padding = paddingOf(Number.parseInt(Buffer.from(snapshot.subarray(0, 6)).toString(), 10));
  return padding.equals(snapshot.subarray(0, padding.length)) ? snapshot.subarray(padding.length) : undefined;
}

function paddingOf(length: number): Buffer {
  return Buffer.alloc(length, `${length} `);
}

/** Returns a listener for the messages that a process sends. Without a new entry, a renewal keeps its index. */
export function renewWhileSending(
  world: Pick<World, "faults" | "fork">,
  incarnation: Incarnation,
  node: () => Pick<RaftNode<unknown>, "renewSnapshot"> | undefined,
): (to: number, message: Uint8Array) => void {
  const { faults } = world;
  if (!faults.has("renewal")) return () => undefined;
  const random = world.fork();
  return (to, message) => {
    if (message[Header.kind] !== MessageKind.INSTALL_SNAPSHOT) return;
    if (!faults.draws("renewal", random, { node: incarnation.id, to })) return;
    faults.count("renewal");
    const renew = async () => node()?.renewSnapshot();
    incarnation.after(0, () => void renew().catch(() => undefined));
  };
}
