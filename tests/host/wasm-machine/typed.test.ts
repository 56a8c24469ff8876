/** Typed machines: their values, their sessions, and their life in a replica. */

import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { BoardMachine } from "../../../host/boards/board-machine.js";
import { startReplica } from "../../../host/index.js";
import { CallCodec } from "../../../host/wasm-machine/call-codec.js";
import { compileMachine } from "../../../host/wasm-machine/compile.js";
import { envelop } from "../../../host/wasm-machine/envelope.js";
import { writeMachineFile } from "../../../host/wasm-machine/file.js";
import { CallCode } from "../../../host/wasm-machine/program.js";
import type { Call } from "../../../host/wasm-machine/schema.js";
import { type TypedMachine, wasmMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { identified } from "../replica/identified.js";
import { buildTallies, COMPILE_TIMEOUT, instanceOf, type Tally } from "./sources.js";

const SAMPLE = { small: -128, wide: 2n ** 64n - 1n, signed: -(2n ** 63n), ratio: 0.25, isOn: true, label: "é☃abc" };

let kinds: TypedMachine;
let first: Tally;
let second: Tally;
beforeAll(async () => {
  kinds = wasmMachine<TypedMachine>(await compileMachine("firmware/wasm/test/kinds.ts"));
  [first, second] = await buildTallies();
}, COMPILE_TIMEOUT);

describe("a typed machine", () => {
  // A change of the wrapper or of the build would lock every machine out of its data: see R31.
  it("builds to the same file in every release", () => {
    expect([kinds, first, second].map(({ program }) => program.sha256.slice(0, 16))).toEqual([
      "e8488fb51d220d29",
      "93d53c7fcf962be9",
      "a50ee5d053b05ba1",
    ]);
  });

  it("keeps records and texts that change places", () => {
    const { call } = instanceOf(kinds);
    expect(call("push", { sample: SAMPLE })).toMatchObject({ label: "none", ratio: 0.5 });
    expect(call("push", { sample: { ...SAMPLE, wide: 5, label: "" } })).toEqual(SAMPLE);
    expect([0, 1].map((age) => call("sample", { age }))).toEqual([{ ...SAMPLE, wide: 5n, label: "" }, SAMPLE]);
    const names = ["x".repeat(32), "🌱", "third"];
    expect(names.map((text) => call("rename", { text }))).toEqual(["first", ...names.slice(0, 2)]);
  });

  it("takes 64-bit numbers as the texts that JSON makes of them", () => {
    const { call } = instanceOf(kinds);
    call("push", { sample: { ...SAMPLE, wide: "18446744073709551615", signed: "-9223372036854775808" } });
    expect(call("sample", { age: 0 })).toMatchObject({ wide: 2n ** 64n - 1n, signed: -(2n ** 63n) });
  });

  it.each([
    [{ small: 128 }, "input.sample.small: expected a whole number from -128 to 127"],
    [{ small: 1.5 }, "input.sample.small"],
    [{ wide: -1n }, "input.sample.wide"],
    [{ wide: 2 ** 60 }, "as a bigint"],
    [{ wide: "18446744073709551616" }, "input.sample.wide"],
    [{ wide: "" }, "input.sample.wide"],
    [{ small: "1" }, "input.sample.small"],
    [{ ratio: 1e39 }, "in the range of f32"],
    [{ ratio: "1" }, "expected a number"],
    [{ isOn: undefined }, "true or false"],
    [{ label: "é☃abcd" }, "at most 8 bytes"],
    [{ lable: "" }, "input.sample.lable: no such field"],
  ])("refuses the argument %o", (change, message) => {
    expect(() => instanceOf(kinds).call("push", { sample: { ...SAMPLE, ...change } })).toThrow(message);
  });

  it.each([
    ["sample", { age: 101 }, "nobody remembers that"],
    ["sample", { age: 10 }, "assertion failed: age < 10"],
    ["sample", { age: 2 }, "an index out of range"],
    ["extend", { text: "x".repeat(28) }, "longer than its variable"],
    ["overflow", undefined, "an array of the state is fixed"],
  ])("says why %s(%o) traps, and keeps its state", (name, input, message) => {
    const { call, memory } = instanceOf(kinds);
    expect(() => call(name, input)).toThrow(message);
    expect(memory).toEqual(kinds.program.initialState());
  });

  it("has one NaN, and is refused if a guard lets another through", () => {
    expect(instanceOf(kinds).call("divide", { dividend: 0, divisor: 0 })).toBe(0x7ff8_0000_0000_0000n);
    const module = Buffer.from(kinds.program.file.module);
    // i64.le_u before select becomes i64.ge_u.
    module[module.indexOf(Uint8Array.of(0, 0x58, 0x1b)) + 1] = 0x5a;
    expect(() => wasmMachine(writeMachineFile({ ...kinds.program.file, module }))).toThrow("the bits of a NaN");
  });
});

describe("the sessions of a typed machine", () => {
  function logOf() {
    const machine = new BoardMachine(second.program, () => undefined);
    const codec = new CallCodec(first.program.file.calls[0] as Call);
    let index = 0;
    return {
      switch: (offset = 0) => machine.apply(machine.rehearse(++index + offset), { index }).code,
      add(member: number, id: bigint, floor: number, amount: number) {
        const { code, payload } = machine.apply(envelop(codec.encode({ amount }), { member, id, floor }), {
          index: ++index,
        });
        return code === CallCode.OK ? codec.decode(payload) : (second.program.errorOf(code).reason ?? { code });
      },
    };
  }

  it("give a repeat its first outcome, also after a trap and across the switch", () => {
    const log = logOf();
    expect(log.add(1, 1n, 0, -5)).toBe("the total would be negative");
    expect(log.add(2, 1n, 0, 20)).toBe(20);
    expect([log.switch(1), log.switch()]).toEqual([CallCode.MALFORMED, CallCode.OK]);
    expect(log.add(1, 1n, 0, -5)).toBe("the total would be negative");
    expect(log.add(2, 1n, 0, 20)).toBe(20);
    expect(log.add(2, 2n, 2, 1)).toBe(21);
    expect(log.add(2, 1n, 0, 20)).toEqual({ code: CallCode.STALE });
  });

  it("do not run a repeat whose session has given way", () => {
    const log = logOf();
    for (let member = 1; member <= 6; member++) expect(log.add(member, 1n, 0, 1)).toBe(member);
    expect(log.add(1, 1n, 0, 1)).toEqual({ code: CallCode.FORGOTTEN });
    expect(log.add(1, 2n, 1, 1)).toBe(7);
  });
});

describe("a replica of a typed machine", () => {
  async function start(machine: Tally, data: string) {
    const replica = await startReplica(machine, { data });
    onTestFinished(() => replica.stop());
    return replica;
  }

  it("runs its timer, and refuses an argument before the log", async () => {
    const replica = await start(first, temporaryDirectory());
    await identified([replica]);
    const { commands, node, queries } = replica;
    await commands.arm({ delay: 20 });
    await eventually("the timer", async () => (await queries.rung()) === 1 || undefined);
    const { lastIndex } = node.status;
    await expect(commands.arm({ delay: -1 })).rejects.toThrow("input.delay");
    expect(node.status.lastIndex).toBe(lastIndex);
    await expect(commands.add({ amount: -1 })).rejects.toMatchObject({ reason: "the total would be negative" });
  });

  it("keeps the old machine while the migration traps, and afterwards opens only with the new file", async () => {
    const data = temporaryDirectory();
    for (const [machine, amount, version] of [
      [first, 13, 1],
      [second, 1, 1],
      [second, 1, 2],
    ] as const) {
      const replica = await start(machine, data);
      await replica.commands.add({ amount });
      expect(replica.version).toBe(version);
      await replica.stop();
    }
    const rival = wasmMachine<Tally>(writeMachineFile({ ...second.program.file, texts: [] }));
    for (const other of [first, rival]) await expect(start(other, data)).rejects.toThrow(second.program.sha256);
    const { queries } = await start(second, data);
    expect([await queries.total(), await queries.migrated()]).toEqual([15, 1]);
  });
});
