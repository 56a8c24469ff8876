/** A small state, and one command for each kind of write. */

import { createHash } from "node:crypto";
import { undoLog } from "../../../../host/machine/undo/undo-log.js";

export const range = (length: number) => Array.from({ length }, (_, at) => at);

export function shop() {
  const ada = { name: "ada", cents: 100 };
  return {
    count: 0,
    ada,
    rows: new Map([ada, { name: "bob", cents: 100 }].map((row) => [row.name, row])),
    list: [3, 1, 2] as unknown[],
    tags: new Set<unknown>(["a", "b"]),
    other: { a: 1, b: 2 } as Record<string, unknown>,
    at: new Date(5),
    bytes: Uint8Array.of(1, 2, 3),
  };
}

export type Shop = ReturnType<typeof shop>;

/** Runs a command, and returns its result and the checksum of its writes. It throws the command's error. */
export function change<State>(state: State, command: (state: State) => unknown) {
  const ending = undoLog.change(state, command as (state: unknown) => unknown, (result) => result);
  if ("error" in ending) throw ending.error;
  return ending;
}

/** Runs a command, and throws at its end, so that it is undone. Returns what the command has returned. */
export function undone<State>(state: State, command: (state: State) => unknown): unknown {
  const refuse = (view: unknown) => {
    throw { result: command(view as State) };
  };
  const { error } = undoLog.change(state, refuse, () => undefined) as { error: { result: unknown } };
  if (!("result" in error)) throw error;
  return error.result;
}

/** Stands for many checksums in a snapshot of a test. */
export function fingerprintOf(checksums: readonly number[]): string {
  return createHash("sha256").update(checksums.join()).digest("hex").slice(0, 12);
}

const EXAMPLES: Record<string, (state: Shop) => unknown> = {
  field: (state) => state.count++,
  row: ({ ada }) => ada.cents--,
  "another row": ({ rows }) => Object.assign(rows.get("bob") ?? {}, { cents: 99 }),
  "new row": ({ rows }) => rows.set("eve", { name: "eve", cents: 1 }),
  "moved row": ({ ada, rows }) => rows.delete("ada") && rows.set("ada", ada),
  "deleted field": ({ other }) => Reflect.deleteProperty(other, "a"),
  member: ({ tags }) => tags.add(7n),
  push: ({ list }) => list.push([new Date(1), new Set([-0]), new Map([[null, "größer"]]), Uint8Array.of(1)]),
  sort: ({ list }) => list.sort(),
  "many items": ({ list }) => list.push(...range(100).map((id) => ({ id, parts: range(id) }))),
  "large values": ({ other }) => Object.assign(other, { a: range(5000), b: "x".repeat(20_000) }),
  cycle: (state) => Object.assign(state.other, { a: state }),
  date: ({ at }) => at.setTime(6),
  byte: ({ bytes }) => bytes.fill(9, 2),
};

export function checksumsOfExamples(): Record<string, number> {
  return Object.fromEntries(Object.entries(EXAMPLES).map(([name, run]) => [name, change(shop(), run).checksum]));
}
