/** Two snapshots of one index may have different bytes. No node joins pieces of both. */

import { expect, test } from "vitest";
import { concat } from "../../../../host/base/bytes.js";
import { Header, MessageKind } from "../../../../host/core/abi.js";
import { isPacket } from "../../../../host/transport/requests/format.js";
import type { Recorder } from "../../../support/memory-cluster.js";
import { DiskCluster, SNAPSHOT } from "../repair/disk-cluster.js";

/** A cluster in which each snapshot begins with so many copies of its own number. One follower is down, and lags. */
async function padded(bytes: number) {
  let snapshots = 0;
  /** For each snapshot that a machine has loaded, the number of snapshots that its pieces came from. */
  const sources: number[] = [];
  const machineOf = (inner: Recorder) => ({
    apply: inner.apply.bind(inner),
    snapshot: () => concat([new Uint8Array(bytes).fill(++snapshots), ...inner.snapshot()]),
    restore: (image: Uint8Array) => {
      sources.push(new Set(image.subarray(0, bytes)).size);
      inner.restore(image.subarray(bytes));
    },
  });
  const cluster = await DiskCluster.with(1, { more: (inner) => ({ machine: machineOf(inner) }) });
  const [leader, other, lagging] = await cluster.roles();
  await cluster.stop(lagging);
  await cluster.write(100, 10);
  const renew = () => cluster.settle(cluster.member(leader).node.renewSnapshot());
  await renew();
  return { cluster, lagging, leader, other, renew, sources };
}

test.each([true, false])("a follower starts again after a renewal; the majority needs it: %s", async (isNeeded) => {
  const { cluster, lagging, other, renew, sources } = await padded(20_000);
  let chunks = 0;
  cluster.network.filter = (_from, _to, bytes) => bytes[Header.kind] !== MessageKind.INSTALL_SNAPSHOT || ++chunks < 3;
  await cluster.start(lagging);
  await cluster.until(() => chunks >= 3);
  if (isNeeded) await cluster.stop(other);
  await renew();
  cluster.network.filter = undefined;
  await cluster.converged();
  expect(sources).toEqual([1]);
});

test("a leader keeps its term if it has sent nothing of the snapshot that it renews", async () => {
  const { cluster, leader, renew } = await padded(0);
  const { node } = cluster.member(leader);
  const { term } = node;
  await renew();
  expect([node.isLeader, node.term]).toEqual([true, term]);
});

test.each([true, false])("a repair starts again after a renewal; the peer restarts: %s", async (restarts) => {
  const { cluster, lagging, leader, other, renew, sources } = await padded(300_000);
  await cluster.start(lagging);
  await cluster.converged();
  await cluster.sleep(100);
  await cluster.stop(lagging);
  cluster.flip(lagging, { file: cluster.files(lagging, SNAPSHOT)[0] as string, at: 1000 });
  let held: Uint8Array | undefined;
  cluster.network.filter = (from, to, bytes) => {
    if (from !== lagging || !isPacket(bytes)) return true;
    const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    // One chunk in each response.
    if (text.includes('"wanted":')) text.write('"wanted":      0', text.indexOf('"wanted":'));
    if (/"offset":[1-9]/.test(text.toString())) held ??= bytes.slice();
    return to !== other && held === undefined;
  };
  const starting = cluster.start(lagging);
  await cluster.until(() => held !== undefined);
  await renew();
  if (restarts) await cluster.stop(leader).then(() => cluster.start(leader));
  cluster.network.filter = undefined;
  cluster.network.carry(lagging, leader, held as Uint8Array);
  await starting;
  await cluster.converged();
  expect(Math.max(...sources)).toBe(1);
});
