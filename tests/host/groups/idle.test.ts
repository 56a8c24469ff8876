/** Groups that are idle while their nodes come and go. The hosts' clocks advance by ticks, so a seed repeats a run. */

import { beforeEach, expect, test, vi } from "vitest";
import type { GroupStorage } from "../../../host/groups/wal/storage.js";
import { abi, NotLeaderError } from "../../../host/index.js";
import { byExtent } from "../../support/extent.js";
import { text } from "../../support/memory-cluster.js";
import { drawFrom } from "../storage/faulty-disk.js";
import { GroupCluster, MEMBERS, snapshotsOf } from "./group-hosts.js";

const WITH_LEARNER = MEMBERS.map((member) => (member.id === 3 ? { ...member, roles: abi.MemberRole.LEARNER } : member));
let cluster: GroupCluster;

/** In group 2, node 3 is a learner. */
const add = (id: number, group: number) =>
  cluster.add(cluster.member(id), group, {
    members: group === 2 ? WITH_LEARNER : MEMBERS,
    capacity: { keepEntries: 0 },
  });
const quiescence = (group: number) => cluster.soon(() => cluster.nodes(group).every(({ status }) => status.quiescent));
const election = (group: number) => cluster.soon(() => cluster.leader(group) !== undefined);
const hostOfLeader = (group: number) => cluster.member(cluster.leader(group)?.status.id ?? 0).host;

beforeEach(async () => {
  cluster = new GroupCluster(0, { entries: 3 });
  await cluster.startAll();
  for (const group of [1, 2]) {
    for (const id of cluster.ids) await add(id, group);
    await cluster.write(1, group, "first");
    await quiescence(group);
  }
});

test.each(["closed", "removed", "failed"])("a %s leader is replaced, and no other group wakes", async (how) => {
  const host = hostOfLeader(1);
  const { wal } = cluster.member(host.node(1)?.status.id ?? 0);
  if (how === "failed") (wal.storage(1) as GroupStorage).fail(new Error("broken"));
  else await (how === "closed" ? host.close(1) : host.remove(1));
  await cluster.soon(() => {
    expect(cluster.nodes(2).map(({ status }) => status.quiescent)).toEqual([true, true, true]);
    return cluster.leader(1) !== undefined;
  });
});

test("a refused proposal wakes a group whose leader has gone unnoticed", async () => {
  cluster.network.filter = () => false;
  await hostOfLeader(1).close(1);
  await cluster.idle(500);
  cluster.network.filter = undefined;
  await expect(cluster.nodes(1)[0]?.propose(text("refused"))).rejects.toThrow(NotLeaderError);
  await election(1);
});

test("a learner that starts again gets its state, and then all are silent", async () => {
  await cluster.member(3).host.close(2);
  await add(3, 2);
  await cluster.soon(() => cluster.applied(2).every((commands) => commands.length === 1));
  await quiescence(2);
  const { stats } = cluster.network;
  await cluster.idle(1000);
  expect(cluster.network.stats).toEqual(stats);
});

test("a learner that was removed in its absence wakes its group ever more rarely", async () => {
  await cluster.member(3).host.close(2);
  await cluster.leader(2)?.removeMember(3);
  await cluster.idle(500);
  let wakes = 0;
  cluster.network.filter = (from, to) => {
    if (from === 3 && to === 1) wakes++;
    return true;
  };
  await add(3, 2);
  await cluster.idle(3000);
  expect(wakes).toBeGreaterThan(0);
  expect(wakes).toBeLessThan(8);
});

test("a new node that gets a snapshot first starts again after a power failure", async () => {
  const chunks: Uint8Array[] = [];
  cluster.network.filter = (_from, _to, bytes) => {
    if (bytes[abi.Header.kind] === abi.MessageKind.INSTALL_SNAPSHOT) chunks[0] = bytes.slice();
    return true;
  };
  for (const id of [1, 2]) await add(id, 3);
  for (let i = 0; i < 100; i++) await cluster.write(1, 3, "a");
  await add(3, 3);
  vi.spyOn(cluster.member(3).wal, "sync").mockReturnValue();
  expect(chunks).toHaveLength(1);
  for (const chunk of chunks) cluster.member(3).transport.events?.message(chunk);
  await cluster.idle(100);
  await cluster.crash(3);
  await cluster.start(3);
  const warn = vi.spyOn(process, "emitWarning");
  await add(3, 3);
  expect(warn).not.toHaveBeenCalled();
  await cluster.soon(() => cluster.applied(3).every((commands) => commands.length === 100));
  expect(cluster.member(3).machines.get(3)?.restored).toBe(1);
});

const SEEDS = Array.from({ length: byExtent({ quick: 4, all: 100 }) }, (_, i) => i + 1);

test.each(SEEDS)("random calls, restarts and idle times agree with a list of commands: seed %i", async (seed) => {
  const draw = drawFrom(seed);
  const models = [1, 2].map((group) => ({ group, commands: ["first"], hosts: new Set(cluster.ids) }));
  type Model = (typeof models)[number];
  const hasQuorum = ({ group, hosts }: Model) => [...hosts].filter((id) => group === 1 || id !== 3).length >= 2;
  const restart = async (id: number) => {
    await (draw(2) === 0 ? cluster.stop(id) : cluster.crash(id));
    for (const { transport } of cluster.running.values()) transport.events?.unreachable(id, "the connection ended");
    await cluster.start(id);
    for (const { group, hosts } of models) {
      if (hosts.has(id) && draw(4) > 0) await add(id, group);
      else hosts.delete(id);
    }
  };
  const open = async (id: number, { group, hosts }: Model) => {
    await (hosts.has(id) ? expect(add(id, group)).rejects.toThrow("close it first") : add(id, group));
    hosts.add(id);
  };
  const close = (id: number, { group, hosts }: Model) => {
    hosts.delete(id);
    return cluster.member(id).host.close(group);
  };
  const write = async (_id: number, model: Model) => {
    if (!hasQuorum(model)) return;
    model.commands.push(`command ${draw(1000)}`);
    await cluster.leader(model.group)?.propose(text(model.commands.at(-1) as string));
  };
  const createAnew = async (_id: number, model: Model) => {
    const { group } = model;
    const parts = [...cluster.running.values()];
    await Promise.all(parts.map(({ host, wal }) => host.remove(group, { snapshots: snapshotsOf(wal, group) })));
    await cluster.idle(5);
    Object.assign(model, { commands: [], hosts: new Set() });
    for (const id of cluster.ids) await open(id, model);
  };
  const reopen = (id: number, model: Model) => Promise.all([close(id, model), open(id, model)]);
  const actions = [open, open, open, close, reopen, write, write, write, restart, createAnew];
  for (let step = 0; step < 40; step++) {
    await actions[draw(actions.length)]?.(1 + draw(3), models[draw(2)] as Model);
    await cluster.idle(draw(2) * 150);
    for (const model of models) {
      const { commands, group, hosts } = model;
      expect(new Set(cluster.nodes(group).map(({ status }) => status.id))).toEqual(hosts);
      if (!hasQuorum(model)) continue;
      const isCurrent = (id: number) => `${cluster.member(id).machines.get(group)?.applied}` === `${commands}`;
      const isLed = () =>
        cluster.nodes(group).every(({ status }) => status.leader === cluster.leader(group)?.status.id);
      await cluster.soon(() => isLed() && [...hosts].every(isCurrent));
    }
  }
  expect([cluster.failures, cluster.notices.filter(({ kind }) => kind === "damage-found")]).toEqual([[], []]);
});
