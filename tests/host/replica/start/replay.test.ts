/** A restarted member acts on no state that it is still replaying. */

import { describe, expect, it, vi } from "vitest";
import { sleep } from "../../../../host/base/runtime.js";
import { Header, MessageKind } from "../../../../host/core/abi.js";
import { defineMachine, type Machine } from "../../../../host/index.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { longTest } from "../../../support/extent.js";
import { shop } from "../faulty-code/shop.js";
import { journal, ledgers } from "../machines.js";
import { Bundled } from "../upgrades/bundled.js";
import { Deployment } from "../upgrades/deployment.js";

/** Stores the number of the program, so that members with different programs differ. */
function programOf(number: number): Machine {
  return defineMachine({
    name: "notes",
    initial: (): number[] => [],
    commands: { add: (state: number[]) => void state.push(number), pad() {} },
    queries: { state: (state) => state },
  }) as Machine;
}

describe("the source of a resync that restarts before its snapshot", () => {
  /** By default, all members differ. Member 1, the source, then takes commands, because it has the lowest id. */
  async function orderResync(members: number, programs = members) {
    const cluster = new Deployment(members);
    for (const id of cluster.ids) await cluster.start(programOf(Math.min(id, programs)), id);
    await cluster.until(() => cluster.member(1).isReady);
    const { node, operations } = cluster.member(1) as unknown as RunningReplica;
    if (!node.isLeader) await cluster.settle(cluster.member(cluster.member(1).leader).node.transfer(1));
    await cluster.settle(node.snapshot());
    await cluster.command(1, "add");
    await cluster.sleep(1000);
    vi.spyOn(node, "renewSnapshot").mockRejectedValue(new Error("the disk is busy"));
    await cluster.settle(operations.resync(1, 5000));
    return cluster;
  }

  async function restartSource(cluster: Deployment) {
    await cluster.crash(1);
    await cluster.start(programOf(1), 1);
    await cluster.until(() => [...cluster.running.values()].every(({ isReady }) => isReady));
  }

  it("saves the state with the disputed command, which no later member can then run", async () => {
    // The other two members outvote the source.
    const cluster = await orderResync(3, 2);
    const { applied } = cluster.member(1).node.status;
    await restartSource(cluster);
    expect(cluster.member(1).node.status.snapshotIndex).toBeGreaterThanOrEqual(applied);
    expect(await cluster.queryAll("state")).toEqual(Array(3).fill([1]));
  });

  // Among three members, another leader would commit with the source alone.
  longTest.each([
    ["another member", 5],
    ["the source", 3],
  ])("is not held up by full members if %s leads", async (leader, members) => {
    const cluster = await orderResync(members);
    const fill = async () => {
      for (let count = 0; count < 60; count++) await cluster.command(1, "pad", new Uint8Array(900_000));
    };
    await expect(fill()).rejects.toMatchObject({ name: "OutcomeUnknownError" });
    const mayCampaign = (id: number) => (id === 1) === (leader === "the source");
    cluster.drops = (from, _, bytes) => bytes[Header.kind] === MessageKind.VOTE_REQUEST && !mayCampaign(from);
    await restartSource(cluster);
    expect(await cluster.queryAll("state")).toEqual(Array(members).fill([1]));
  });
});

describe("two of three members that replay a finished roll-out", () => {
  /** Members 1 and 2 have lost the end of their stores, and need 1.5 s for a command before the activation of version 2. */
  async function replay() {
    const [cluster, fileOf] = [new Deployment(3), ledgers()];
    const previous = shop(fileOf, () => sleep(cluster.runtime, 1500)) as Machine;
    const active = shop(fileOf, undefined, { version: 2, previous, migrate() {} }) as Machine;
    await cluster.startAll(previous);
    await cluster.command(1, "add", "first");
    const kept = structuredClone(fileOf(1));
    await cluster.command(1, "add", "slow");
    await cluster.sleep(1000);
    await cluster.crash(...cluster.ids);
    await cluster.startAll(active);
    await cluster.until(() => cluster.versions.every((version) => version === 2));
    await cluster.crash(...cluster.ids);
    cluster.notices.length = 0;
    for (const id of [1, 2]) Object.assign(fileOf(id), kept);
    await cluster.settle(Promise.all([1, 2].map((id) => cluster.open(active, id))));
    await cluster.until(() => cluster.versions.every((version) => version === 1));
    return { cluster, previous };
  }

  it("do not report it as waiting", async () => {
    const { cluster } = await replay();
    await cluster.until(() => cluster.member(1).isReady && cluster.member(2).isReady);
    expect(cluster.told).not.toContain("the activation of version 2 waits");
  });

  it("admit no member with the earlier version", async () => {
    const { cluster, previous } = await replay();
    await expect(cluster.start(previous, 4, { contact: 1 })).rejects.toThrow("the cluster runs version 2");
    expect(cluster.member(1).members).toHaveLength(3);
  });
});

it("a leader admits no earlier bundle while it replays an activation that follows its last command", async () => {
  const cluster = new Bundled(3);
  const bundled = (bundle: string) => ({ ...journal, bundle }) as Machine;
  await cluster.startAll(bundled("a"));
  await cluster.crash(...cluster.ids);
  await cluster.startAll(bundled("b"));
  await cluster.until(() => cluster.told.includes("has activated bundle b"));
  await cluster.sleep(100);
  await cluster.crash(...cluster.ids);
  const load = (digest: string) => sleep(cluster.runtime, digest === "b" ? 1500 : 0).then(() => bundled(digest));
  const bundles = { digests: ["a", "b", "c"], load, remove() {} };
  await cluster.settle(Promise.all([1, 2].map((id) => cluster.open(bundled("c"), id, { bundles }))));
  await expect(cluster.start(bundled("a"), 4, { contact: 1 })).rejects.toThrow("the cluster runs bundle b");
  expect(cluster.member(1).members).toHaveLength(3);
});

it("a local query does not run the code of previous on a store that is already migrated", async () => {
  const [cluster, fileOf] = [new Deployment(3), ledgers()];
  const previous = shop(fileOf, undefined, { queries: { code: () => 1 } }) as Machine;
  const active = shop(fileOf, undefined, { queries: { code: () => 2 }, version: 2, previous, migrate() {} }) as Machine;
  await cluster.startAll(previous);
  await cluster.command(1, "add", "first");
  await cluster.settle(cluster.member(1).node.snapshot());
  await cluster.crash(...cluster.ids);
  await cluster.startAll(active);
  await cluster.until(() => cluster.versions.every((version) => version === 2));
  await cluster.crash(...cluster.ids);
  // Alone, the member cannot learn that the activation is committed.
  const { queries } = await cluster.start(active, 1);
  const code = queries["code"]?.(undefined, { consistency: "local" });
  await cluster.sleep(500);
  await cluster.start(active, 2);
  expect(await cluster.settle(Promise.resolve(code))).toBe(2);
});

it("a member that starts from its snapshot knows where its log ends, and has overwritten nothing", async () => {
  const cluster = new Deployment(1);
  const first = await cluster.start(journal, 1);
  await cluster.settle(first.node.snapshot());
  const { snapshotIndex } = first.node.status;
  await cluster.stop(1);
  const { operations } = (await cluster.start(journal, 1)) as unknown as RunningReplica;
  expect(operations["context"].phases.logEnd).toBeGreaterThanOrEqual(snapshotIndex);
  expect(operations.parts.record.facts.overwritten).toBeUndefined();
});
