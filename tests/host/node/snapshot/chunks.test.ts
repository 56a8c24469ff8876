/** The chunks of a snapshot that a leader sends. */

import { expect, it, onTestFinished } from "vitest";
import { Header, InstallSnapshot, MessageFlag, MessageFormat, MessageKind } from "../../../../host/core/abi.js";
import { MemoryCluster, SMALL, text, until } from "../../../support/memory-cluster.js";

const OFFSET = Header.size + InstallSnapshot.offset;

function offsetOf(chunk: Uint8Array): number {
  return Buffer.from(chunk).readUInt32LE(OFFSET);
}

/** Two chunks with the bytes of one: the first byte, and the rest. */
function split(chunk: Uint8Array): [Buffer, Buffer] {
  const fixed = MessageFormat.INSTALL_SNAPSHOT;
  const first = Buffer.from(chunk.subarray(0, fixed + 1));
  const rest = Buffer.concat([chunk.subarray(0, fixed), chunk.subarray(fixed + 1)]);
  first.writeUInt32LE(first.readUInt32LE(Header.flags) & ~MessageFlag.LAST, Header.flags);
  rest.writeUInt32LE(offsetOf(chunk) + 1, OFFSET);
  for (const part of [first, rest]) part.writeUInt32LE(part.length, Header.length);
  return [first, rest];
}

it("a follower takes two chunks of a snapshot that arrive in one tick", async () => {
  const three = new MemoryCluster(3, { capacity: SMALL });
  onTestFinished(() => three.stopAll());
  await three.startAll();
  const { machine, node: away } = await three.follower();
  const { network } = three;
  network.filter = (_, to) => to !== away.status.id;
  const { node } = await three.leader();
  const commands = 3 * SMALL.windowEntries;
  for (let i = 0; i < commands; i++) {
    await node.propose(text(`command ${i}`));
    if (i >= commands - 3) await node.snapshot();
  }
  const offsets: number[] = [];
  const parts = new Set<Uint8Array>();
  network.filter = (from, to, bytes) => {
    if (bytes[Header.kind] !== MessageKind.INSTALL_SNAPSHOT || parts.has(bytes)) return true;
    offsets.push(offsetOf(bytes));
    if (offsetOf(bytes) !== 0) return true;
    for (const part of split(bytes)) {
      parts.add(part);
      network.carry(from, to, part);
    }
    return false;
  };
  await until(() => machine.applied.length === commands);
  expect(offsets).toContain(0);
  // The leader would continue there if the second part had been dropped.
  expect(offsets).not.toContain(1);
});
