/** The checksum of a command's writes: what it tells apart, and what it must not. */

import { expect, it, vi } from "vitest";
import { change, checksumsOfExamples, range, type Shop, shop } from "./examples.js";

type Command = (state: Shop) => unknown;

const checksumOf = (command: Command) => change(shop(), command).checksum;

it("has these values in every release", () => {
  const checksums = checksumsOfExamples();
  expect(new Set([0, ...Object.values(checksums)]).size).toBe(1 + Object.keys(checksums).length);
  expect(checksums).toMatchInlineSnapshot(`
    {
      "another row": 1676469258,
      "byte": 1172611075,
      "cycle": -1173079406,
      "date": -1040979041,
      "deleted field": -271847272,
      "field": 1229227853,
      "large values": -822528003,
      "many items": 169763097,
      "member": -1577039080,
      "moved row": -708596958,
      "new row": 768476090,
      "push": 445237260,
      "row": 789944773,
      "sort": 1018083036,
    }
  `);
});

it.each<[string, Command, Command]>([
  ["a value", (s) => (s.count = 1), (s) => (s.count = 2)],
  ["a type", (s) => (s.other["a"] = 5), (s) => (s.other["a"] = "5")],
  ["a key", (s) => (s.other["x"] = 5), (s) => (s.other["y"] = 5)],
  ["a part of a new object", (s) => s.list.push({ a: [{ b: 1 }] }), (s) => s.list.push({ a: [{ b: 2 }] })],
  ["the order of a Set", (s) => s.tags.add(1).add(2), (s) => s.tags.add(2).add(1)],
  ["the end of an array", (s) => s.list.push(1), (s) => s.list.unshift(1)],
  ["the deleted member", (s) => s.tags.delete("a"), (s) => s.tags.delete("b")],
  ["a byte", (s) => s.bytes.set([7]), (s) => s.bytes.set([8])],
  ["a time", (s) => s.at.setTime(7), (s) => s.at.setTime(8)],
])("differs with %s", (_, one, other) => {
  expect(checksumOf(one)).not.toBe(checksumOf(other));
});

it.each<[string, Command, Command]>([
  ["the order of writes", (s) => [s.count++, s.ada.cents++], (s) => [s.ada.cents++, s.count++]],
  ["the number of steps", (s) => (s.count += 2), (s) => [s.count++, s.count++]],
  ["the path to an object", (s) => s.ada.cents++, (s) => Object.assign(s.rows.get("ada") ?? {}, { cents: 101 })],
  ["the method of an array", (s) => s.list.push(4), (s) => (s.list[3] = 4)],
  ["the order of a new object's keys", (s) => s.list.push({ a: 1, b: 2 }), (s) => s.list.push({ b: 2, a: 1 })],
  ["a write that is taken back", () => 0, (s) => [s.list.push(4), s.list.pop(), s.tags.add(1).delete(1)]],
  ["an equal copy in place of an object", () => 0, (s) => Object.assign(s, { other: { ...s.other } })],
])("does not depend on %s", (_, one, other) => {
  expect(checksumOf(one)).toBe(checksumOf(other));
});

it("does not depend on a field that the state has gained", () => {
  const command = (state: Shop) => state.count++;
  expect(change({ ...shop(), isOpen: true }, command).checksum).toBe(checksumOf(command));
});

it("reads a bounded part of all that a written value can reach", () => {
  let reads = 0;
  const counting = (id: number) => new Proxy({ id }, { ownKeys: (row) => (++reads > 0 ? Reflect.ownKeys(row) : []) });
  const state = { parent: { rows: range(20_000).map(counting) }, orders: [] as unknown[] };
  change(state, ({ orders, parent }) => orders.push({ parent }));
  expect(reads).toBeLessThan(600);
});

it("follows a dictionary that was large and has become small", () => {
  const large = { names: Object.fromEntries(range(100).map((id) => [`k${id}`, id])) };
  const count = ({ names }: typeof large) => Object.assign(names, { k0: 7 });
  change(large, ({ names }) => Object.assign(names, { k1: 7 }));
  change(large, ({ names }) => range(99).map((id) => Reflect.deleteProperty(names, `k${id + 1}`)));
  expect(change(large, count).checksum).toBe(change({ names: { k0: 0 } }, count).checksum);
});

it.each([
  ["all its keys", 0],
  ["its newest keys", 40],
])("does not keep looking for the keys of a dictionary that has lost %s", (_, left) => {
  const state = { jobs: Object.fromEntries(range(5000).map((id) => [`k${id}`, id])) };
  const touch = ({ jobs }: typeof state) => Object.assign(jobs, { k0: (jobs["k0"] ?? 0) + 1 });
  change(state, touch);
  change(state, ({ jobs }) => range(5000 - left).map((id) => Reflect.deleteProperty(jobs, `k${id + left}`)));
  const lookUps = vi.spyOn(Object, "hasOwn");
  change(state, touch);
  const count = lookUps.mock.calls.length;
  lookUps.mockRestore();
  expect(count).toBeLessThan(100);
});
