/** A cluster whose members take messages of different length, as while it is upgraded node by node. */

import { afterEach, expect, test } from "vitest";
import { MemoryTransport, type NodeId, TooLargeError } from "../../../host/index.js";
import { splitToFit } from "../../../host/transport/message-splitting.js";
import { MemoryCluster, QUICK, text, until } from "../../support/memory-cluster.js";

const SHORT = 1024;
const LONG = 4096;
const CAPACITY = {
  ...QUICK,
  windowEntries: 64,
  windowBytes: 1 << 16,
  inflightBytes: 1 << 14,
  uncommittedBytes: 1 << 14,
  keepEntries: 0,
};

class SplittingTransport extends MemoryTransport {
  maxMessageBytes = SHORT;
  /** Messages that had to be shortened. */
  shortened = 0;

  override send(to: NodeId, bytes: Uint8Array): void {
    const part = splitToFit(bytes, this.maxMessageBytes);
    if (part !== bytes) this.shortened++;
    super.send(to, part);
  }
}

let cluster: MemoryCluster | undefined;

/** Nodes 1 and 2 of a cluster take long messages, and send short ones. */
async function started(size: number) {
  const it = new MemoryCluster(size);
  cluster = it;
  const transports = [1, 2].map((id) => new SplittingTransport(it.network, id));
  for (const [at, transport] of transports.entries()) {
    await it.start(at + 1, { transport, capacity: { ...CAPACITY, maxMessage: LONG } });
  }
  const { node } = await it.leader();
  return { it, node, transports };
}

afterEach(async () => {
  await cluster?.stopAll();
  cluster = undefined;
});

test.each([
  { gets: "the log", snapshots: false },
  { gets: "a snapshot", snapshots: true },
])("a member that was away and takes only short messages gets $gets", async ({ snapshots }) => {
  const { it, node, transports } = await started(3);
  const commands = Array.from({ length: 200 }, (_, i) => `command ${i} ${"x".repeat(i)}`);
  for (const [at, command] of commands.entries()) {
    await node.propose(text(command));
    // The log is kept back to the older of two snapshots.
    if (snapshots && at >= commands.length - 2) await node.snapshot();
  }
  const { machine } = await it.start(3, { capacity: { ...CAPACITY, maxMessage: SHORT } });
  await until(() => machine.applied.length === commands.length);
  expect(machine.applied).toEqual(commands);
  expect(machine.restored).toBe(snapshots ? 1 : 0);
  expect(transports.reduce((sum, { shortened }) => sum + shortened, 0)).toBeGreaterThan(0);
});

test("a longer command is accepted as soon as the transport carries it", async () => {
  const { node, transports } = await started(2);
  await expect(node.propose(new Uint8Array(2 * SHORT))).rejects.toThrow(TooLargeError);
  for (const transport of transports) transport.maxMessageBytes = LONG;
  await expect(node.propose(new Uint8Array(2 * SHORT))).resolves.toBeDefined();
});
