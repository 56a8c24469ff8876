import { expect, it } from "vitest";
import { checkState } from "../../../host/machine/state-codec.js";

const LOST = [{ note: 1 }, { [Symbol()]: 1 }];

it.each([
  ["a Uint8Array", () => new Uint8Array(1 << 20)],
  ["a Uint8Array", () => Buffer.alloc(8)],
  ["a Map", () => new Map()],
  ["a Date", () => new Date(0)],
])("refuses %s with a property that a snapshot would lose (%#)", (kind, make) => {
  expect(() => [...checkState({ rows: make() }, "machine")]).not.toThrow();
  for (const extra of LOST)
    expect(() => [...checkState({ rows: Object.assign(make(), extra) }, "machine")]).toThrow(
      new RegExp(`state.rows is ${kind} with (an|the) extra property`),
    );
});

it.each([[[1]], [new Array(5000).fill(0)], [new Array(2)]])("refuses an array with a symbol as a key (%#)", (rows) => {
  expect(() => [...checkState({ rows: Object.assign(rows, LOST[1]) }, "machine")]).toThrow(/state.rows is an/);
});
