/** Machines as `.wasm`: from the source to a replica, and the errors on the way. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { wasmFile } from "../../../host/core/wasm-file.js";
import { MemoryNetwork, startReplica } from "../../../host/index.js";
import { bytesOf, Op } from "../../../host/wasm-machine/binary.js";
import { compileMachine } from "../../../host/wasm-machine/compile.js";
import { type MachineFile, readMachineFile, writeMachineFile } from "../../../host/wasm-machine/file.js";
import { meter } from "../../../host/wasm-machine/guards.js";
import { MachineFileError } from "../../../host/wasm-machine/layout.js";
import { verifyMachine } from "../../../host/wasm-machine/verify.js";
import { loadMachine, wasmMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { simulate } from "../../../sim/index.js";

/** The compiler takes seconds to load. */
const TIMEOUT = 120_000;
const QUERY = "export function query(): void {}";

let directory = "";
let thermostat: Uint8Array;
let probe: Uint8Array;
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "metalraft-machine-"));
  thermostat = await compileMachine("firmware/examples/thermostat.ts");
  probe = await compileMachine("firmware/wasm/test/probe.ts");
}, TIMEOUT);
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function compile(source: string | Uint8Array): Promise<Uint8Array> {
  writeFileSync(join(directory, "my machine.ts"), source);
  return compileMachine(join(directory, "my machine.ts"));
}

/** A machine with a state of its own. */
function instanceOf(bytes: Uint8Array) {
  const { commands, program, queries } = wasmMachine(bytes);
  const state = { memory: program.initialState() };
  return {
    state,
    apply: (text: string) => commands.apply(state, text, { index: 7 }),
    query: (text = "") => queries.query(state, text),
  };
}

describe("the thermostat", () => {
  it("reads and writes decimal numbers, and switches with its hysteresis", () => {
    const { apply, query } = instanceOf(thermostat);
    expect(query()).toBe("set 20.0, measured 20.0, idle");
    expect(apply("set 21")).toBe("set 21.0, measured 20.0, heating");
    expect(apply("measured 20.9")).toBe("set 21.0, measured 20.9, heating");
    expect(apply("measured 21.0")).toBe("set 21.0, measured 21.0, idle");
    expect(apply("measured 20.8")).toBe("set 21.0, measured 20.8, idle");
    expect(apply("measured -0.5")).toBe("set 21.0, measured -0.5, heating");
    expect(apply("measured 17.30")).toBe("set 21.0, measured 17.3, heating");
    expect(apply("measured -0.500")).toBe("set 21.0, measured -0.5, heating");
    for (const command of [
      "set 21.501",
      "set 21.55",
      "set 21.",
      "set 99999999999999999999999",
      "set x",
      "set 4.9",
      "upward",
      "measured -",
    ]) {
      expect(apply(command), command).toMatch(/^no: /);
    }
    expect(apply("up")).toBe("set 21.5, measured -0.5, heating");
  });

  it("takes over from the file that 0.2.0 built, whose log keeps its meaning", async () => {
    const released = wasmMachine(writeMachineFile(readMachineFile(thermostat).previous as MachineFile));
    expect(released.program.sha256).toBe("322448c0618889305e4896dc6979ff356bdd06e031cdedeeae07f3d9dbbf4ca6");
    const data = join(directory, "released");
    const first = await startReplica(released, { data });
    await first.commands.apply("set 23.5");
    expect(await first.commands.apply("measured 17.30")).toMatch(/^no: /);
    // Without the snapshot of a clean stop.
    await first.node.stop();
    await first.stop();
    const second = await startReplica(wasmMachine(thermostat), { data });
    onTestFinished(() => second.stop());
    expect(await second.queries.query()).toBe("set 23.5, measured 20.0, heating");
    expect(await second.commands.apply("measured 17.30")).toBe("set 23.5, measured 17.3, heating");
  });

  it("runs under simulate, which finds an invariant that it breaks", { timeout: TIMEOUT }, async () => {
    const machine = wasmMachine(thermostat);
    const atMost = (limit: number) =>
      simulate(machine, {
        generate: { apply: (random) => random.pick(["up", "down", `set ${random.below(40)}`]), query: () => "" },
        invariants: {
          "the limit holds": (state) => Number.parseFloat(String(machine.queries.query(state)).slice(4)) <= limit,
        },
        seed: 1,
        runs: 2,
      });
    await atMost(30);
    await expect(atMost(25)).rejects.toThrow("the limit holds");
  });

  it("runs under startReplica, and comes back from its snapshot", async () => {
    const machine = wasmMachine(thermostat);
    const data = join(directory, "data");
    const first = await startReplica(machine, { data });
    expect(await first.commands.apply("set 23.5")).toMatch(/^set 23.5/);
    await first.node.snapshot();
    expect(await first.commands.apply(new TextEncoder().encode("up"))).toBeInstanceOf(Uint8Array);
    await first.stop();
    await expect(startReplica(wasmMachine(probe), { data })).rejects.toThrow(/machine/);
    const second = await startReplica(machine, { data });
    onTestFinished(() => second.stop());
    expect(await second.queries.query()).toMatch(/^set 24.0/);
  });
});

describe("a call that traps", () => {
  it.each([
    ["trap", "a failed assertion"],
    ["loop -1", "more than 250000 steps"],
    ["divide 1 0", "a division by zero"],
    ["cell 4", "an index out of range"],
    ["load 20000", "an index out of range"],
    ["store 20000", "an index out of range"],
    ["copy 1400 20000 1", "an index out of range"],
    ["fill 1400 20000", "an index out of range"],
    ["talk 300", "trapped"],
    ["x".repeat(1025), "longer than 1024 bytes"],
  ])("changes nothing: %s", (input, message) => {
    const { apply, query, state } = instanceOf(probe);
    expect(apply("loop 1000")).toBe("1");
    const before = state.memory.slice();
    expect(() => apply(input)).toThrow(message);
    expect(() => query(input)).toThrow(message);
    expect(query("cell 3")).toBe("2");
    expect(state.memory).toEqual(before);
  });

  it("is an error for its caller on any member, and the cluster goes on", async () => {
    const network = new MemoryNetwork();
    const members = { 1: "a", 2: "b" };
    const replicas = await Promise.all([1, 2].map((id) => startReplica(wasmMachine(probe), { id, members, network })));
    onTestFinished(async () => void (await Promise.all(replicas.map((replica) => replica.stop()))));
    for (const [at, replica] of replicas.entries()) {
      await expect(replica.commands.apply("loop -1")).rejects.toThrow("more than 250000 steps");
      expect(await replica.commands.apply("")).toBe(`${at + 1}`);
    }
  });
});

describe("a source", { timeout: TIMEOUT }, () => {
  const apply = (body: string, before = "") =>
    `let n = 1; ${before} export function apply(): void { ${body} } ${QUERY}`;

  it.each([
    ["floating point", apply("n = <i32>(<f64>n * 1.5);")],
    ["allocates memory", apply("list.push(n);", "const list = new Array<i32>();")],
    ["See apply (", apply("n = list.findIndex((each) => each > n);", "const list: StaticArray<i32> = [1, 2];")],
    ["imports", apply("n = now();", "declare function now(): i32;")],
    ["calls itself", apply("n = fib(n);", "function fib(k: i32): i32 { return k < 2 ? k : fib(k - 1) + fib(k - 2); }")],
    ["make its arrays smaller", apply("store<i32>(big + n, n);", "const big = memory.data(20000);")],
    ["runs code at its start", apply("n++;", "store<i32>(2000, n);")],
    ["take and return nothing", `export function apply(a: i32): void {} ${QUERY}`],
    ["Cannot find name 'nothing'", apply("nothing();")],
    ["query", "export function apply(): void {}"],
  ])("is refused: %s", async (message, source) => {
    await expect(compile(source)).rejects.toThrow(message);
  });

  it("compiles to the same file as Windows saves it", async () => {
    const source = `${apply("n++;")}\n`;
    const windows = `\ufeff${source.replaceAll("\n", "\r\n")}`;
    const plain = await compile(source);
    expect(await compile(windows)).toEqual(plain);
    expect(await compile(`// A comment.\n${source}`.replaceAll("\n", "\r"))).toEqual(plain);
    expect(await compile(Buffer.from(windows, "utf16le"))).toEqual(plain);
  });
});

describe("a file", () => {
  it("is refused by its name if it is missing, or is another module", async () => {
    await expect(loadMachine(join(directory, "none.wasm"))).rejects.toThrow(/none\.wasm: /);
    await expect(loadMachine(wasmFile())).rejects.toThrow("it is not a machine: make it with metalraft machine build");
    for (const bytes of [new Uint8Array(0), probe.subarray(100)])
      expect(() => wasmMachine(bytes)).toThrow(MachineFileError);
  });

  it("is refused if any one of its guards does not trap", () => {
    const trap = Buffer.from(bytesOf(meter(1).slice(-4)).slice(1));
    const guarded = [...probe.keys()].filter((at) => trap.equals(probe.subarray(at, at + trap.length)));
    const refused = guarded.filter((at) => {
      const changed = probe.slice();
      changed[at + 2] = 0x01;
      try {
        return verifyMachine(changed) === undefined;
      } catch (error) {
        return error instanceof MachineFileError;
      }
    });
    // The others are the machine's own assertions.
    const isGuard = (at: number) =>
      probe[at - 1] === Op.I64_LT_S && probe[at - 2] === 0 && probe[at - 5] === Op.GLOBAL_GET;
    expect(refused).toEqual(expect.arrayContaining(guarded.filter(isGuard)));
    expect(refused.filter((at) => probe[at - 1] === Op.I32_GT_U).length).toBeGreaterThan(5);
    expect(refused.filter(isGuard).length).toBeGreaterThan(5);
  });
});
