/** The warning of a state that may not fit into the heap when it is loaded. */

import { afterEach, expect, it, vi } from "vitest";
import { oldSpaceBytes } from "../../../host/base/system.js";
import { defineMachine } from "../../../host/index.js";
import { HeapMonitor } from "../../../host/machine/heap-monitor.js";
import { VirtualCluster } from "../replica/virtual-cluster.js";

afterEach(() => void vi.unstubAllEnvs());

const many = <T>(length: number, make: (at: number) => T) => Array.from({ length }, (_, at) => make(at));
const TEXT = "x".repeat(1000);

/** The notices of a replica with a limit of 1 MiB, which takes two snapshots of this state. */
async function noticesOf(value: unknown, atomic = false): Promise<string[]> {
  vi.stubEnv("NODE_OPTIONS", "--max-old-space-size=1");
  const cluster = new VirtualCluster(1);
  const machine = defineMachine({
    name: "large",
    atomic,
    initial: () => ({ value }),
    commands: { touch: () => undefined },
  });
  const replica = await cluster.start(machine, 1);
  for (const _ of [1, 2]) {
    await cluster.settle(replica.commands.touch());
    await cluster.settle(replica.node.snapshot());
  }
  return cluster.notices;
}

it.each([
  ["one text in many places", many(600, () => TEXT)],
  ["small records, whose snapshot is far below the limit", many(10_000, (id) => ({ id, a: 0 }))],
  ["a set of short texts", new Set(many(15_000, String))],
])("a replica warns once of %s", async (_, value) => {
  expect(await noticesOf(value)).toEqual([expect.stringMatching(/run out of memory.*--max-old-space-size=3,/)]);
});

const SMALL_OBJECTS: [string, unknown][] = [
  ["rows", many(3500, (id) => ({ id }))],
  ["pairs", many(3500, () => [0, 1])],
  ["small Sets", many(1000, () => new Set())],
  ["rows in a sparse array", Object.assign([], { 1e9: many(3500, (id) => ({ id })) })],
];

it.each(SMALL_OBJECTS)("the warning counts the views of %s", async (_, value) => {
  expect(await noticesOf(value, true)).toEqual([expect.stringMatching(/a scan .* run out of memory.*atomic: false/)]);
});

it.each([
  ...SMALL_OBJECTS,
  ["a state that fits", many(400, () => TEXT)],
  ["one object in many places", Array(20_000).fill({ text: TEXT })],
  ["bytes, which lie outside the heap", new Uint8Array(2 << 20)],
])("a replica without views does not warn of %s", async (_, value) => {
  expect(await noticesOf(value)).toEqual([]);
});

it("views that fit cost a snapshot no further pass over the state", async () => {
  const { check } = HeapMonitor.prototype;
  const rows = new Map(many(1000, (id) => [id, { id }]));
  const passes: number[] = [];
  const spy = vi.spyOn(HeapMonitor.prototype, "check").mockImplementation(function* (this: HeapMonitor, ...args) {
    const forEach = vi.spyOn(Map.prototype, "forEach");
    for (const _ of check.apply(this, args));
    passes.push(forEach.mock.contexts.filter((map) => map === rows).length);
    forEach.mockRestore();
    yield;
  });
  await noticesOf(rows, true).finally(() => spy.mockRestore());
  expect(passes).toEqual([0, 0]);
});

it("the last flag sets the limit, in either spelling", () => {
  vi.stubEnv("NODE_OPTIONS", "--max-old-space-size=70 --max_old_space_size=80");
  expect(oldSpaceBytes()).toBe(80 << 20);
});
