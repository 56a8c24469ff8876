/** `hasDate()`: the files that have it, its value on each kind of host, and the door that depends on it. */

import { expect, it, vi } from "vitest";
import { BoardMachine } from "../../../host/boards/board-machine.js";
import { CallCodec } from "../../../host/wasm-machine/call-codec.js";
import { compileMachine } from "../../../host/wasm-machine/compile.js";
import { envelop, stamped } from "../../../host/wasm-machine/envelope.js";
import { type TypedMachine, wasmMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { build, COMPILE_TIMEOUT, instanceOf } from "./sources.js";

vi.setConfig({ testTimeout: COMPILE_TIMEOUT });

const HOUR = 3_600_000;
const NOON = Date.UTC(2030, 0, 7, 12);
const WITH_DATE = `import * as machine from "metalraft/machine";
  export function isDated(): bool { return machine.hasDate(); }
  export function time(): i64 { return now(); }`;

/** Returns a function that applies a command as a member among boards does. */
function onBoard({ program }: TypedMachine, board = new BoardMachine(program, () => undefined)) {
  const codecs = program.file.calls.map((call) => new CallCodec(call));
  let index = 0;
  return (name: string, input: unknown, time: number, isDate: boolean) => {
    const codec = codecs.find(({ call }) => call.name === name) ?? expect.unreachable();
    const entry = stamped(envelop(codec.encode(input)), time, isDate);
    return codec.decode(program.resultOf(board.apply(entry, { index: ++index })));
  };
}

it("is true if the leader had the date, and the machine's time is not far ahead of it", async () => {
  const { machine } = await build(WITH_DATE);
  const apply = onBoard(machine);
  expect(apply("isDated", undefined, NOON, false)).toBe(false);
  expect(apply("time", undefined, NOON + 1, true)).toBe(BigInt(NOON + 1));
  expect(apply("isDated", undefined, NOON, true)).toBe(true);
  expect(apply("isDated", undefined, NOON - HOUR, true)).toBe(false);
  expect(instanceOf(machine).call("isDated"), "on a replica").toBe(true);
});

it("gives format 3 to a machine that uses it and to its successors, and to no other", async () => {
  const without = "let hasDate = false; export function set(): void { hasDate = true; }";
  const first = await build(without);
  const second = await build(WITH_DATE, first.file);
  const third = await build(without, second.file);
  expect([first, second, third].map(({ file }) => file.format)).toEqual([2, 3, 3]);
});

it("lets the door refuse a guest, and admit a resident, while the time is a guess", async () => {
  const door = wasmMachine<TypedMachine>(await compileMachine("firmware/examples/door.ts"));
  const apply = onBoard(door);
  apply("enrol", { uid: 7, holder: "Ada", role: "Guest" }, NOON, true);
  apply("enrol", { uid: 8, holder: "Bob", role: "Staff" }, NOON, true);
  apply("schedule", { role: "Guest", from: 540, until: 1080 }, NOON, true);
  const [GRANTED, CLOSED, NO_DATE] = [0, 3, 4];
  const swipes = (time: number, isDate: boolean) => [7, 8].map((uid) => apply("swipe", { uid }, time, isDate));
  expect(swipes(NOON, true)).toEqual([GRANTED, GRANTED]);
  expect(swipes(NOON, false)).toEqual([NO_DATE, GRANTED]);
  expect(swipes(NOON + 15 * HOUR, true)).toEqual([CLOSED, GRANTED]);
});

it("locks the door on time despite further swipes while the time is a guess, so that the next swipe unlocks it", async () => {
  const door = wasmMachine<TypedMachine>(await compileMachine("firmware/examples/door.ts"));
  const board = new BoardMachine(door.program, () => undefined);
  const apply = onBoard(door, board);
  const locksAfterSwipe = (ms: number, isDate: boolean) => {
    apply("swipe", { uid: 8 }, NOON + ms, isDate);
    return board.due - NOON;
  };
  apply("enrol", { uid: 8, holder: "Bob", role: "Staff" }, NOON, true);
  expect([0, 1000].map((ms) => locksAfterSwipe(ms, true))).toEqual([5000, 6000]);
  expect([2000, 5000].map((ms) => locksAfterSwipe(ms, false))).toEqual([6000, 6000]);
  apply("lock", undefined, NOON + 6000, false);
  expect(locksAfterSwipe(7000, false)).toBe(12_000);
});
