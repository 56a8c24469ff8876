/** What the build makes of many sources: ways to declare a state, mistakes, upgrades, and the generated declarations. */

import { execFileSync } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { describe, expect, it, vi } from "vitest";
import { BoardMachine } from "../../../host/boards/board-machine.js";
import { compileMachine, withVariables } from "../../../host/wasm-machine/compile.js";
import { declarationsOf } from "../../../host/wasm-machine/compiler/bindings.js";
import { envelop, stamped } from "../../../host/wasm-machine/envelope.js";
import type { MachineFile } from "../../../host/wasm-machine/file.js";
import { wasmMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { simulate } from "../../../sim/index.js";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { build, COMPILE_TIMEOUT, instanceOf, sourceFile } from "./sources.js";

vi.setConfig({ testTimeout: COMPILE_TIMEOUT });

describe("a typed source", () => {
  it("declares its state in the ordinary ways", async () => {
    const { machine } = await build(`
      enum Mode { Off, On }
      class Pump { mode: Mode = Mode.Off; runs: StaticArray<u16> = new StaticArray<u16>(2); static made: i32 = 0; constructor(public power: f32) {} }
      class Point { x: i32; y: i32; }
      const TOO_MANY = "too many";
      const SCALE = Math.pow(2, 3);
      let pump = new Pump(1);
      const point: Point = { x: 1, y: 2 };
      const list = new Array<i32>(3), literal = [1.5, 2.5], bytes = new Uint8Array(4).fill(7), raw = memory.data(8);
      const grid: StaticArray<StaticArray<i8>> = [[1, 2], [3, 4]];
      const names = new StaticArray<string>(2);
      let last: Point = new Point();
      namespace counts { export let calls: u8 = 0; }
      export function touch(mode: Mode, /** @maxBytes 3 */ name: string): Point {
        assert(++counts.calls < 3, TOO_MANY);
        const old = assert(pump);
        pump = new Pump(old.power * 2);
        pump.runs[1] = old.runs[1] + 1;
        pump.mode = mode;
        Pump.made++; point.x++; list[2]++; literal[1] *= SCALE; bytes[3]++; grid[1][1]++; store<u8>(raw, 9);
        names[0] = names[1];
        names[1] = name;
        return (last = { x: last.x + 1, y: <i32>now() });
      }
      // @query
      export function show(): string {
        return \`\${<i32>pump.power} \${pump.runs[1]} \${Pump.made} \${point.x} \${list[2]} \${literal[1]} \${bytes[3]} \${grid[1][1]} \${names[0]}\${names[1]}\`;
      }`);
    const { call } = instanceOf(machine);
    call("touch", { mode: 1, name: "ab" });
    expect(() => call("touch", { mode: 1, name: "abcd" })).toThrow("at most 3 bytes");
    expect(call("touch", { mode: 1, name: "c" })).toEqual({ x: 2, y: 1000 });
    expect(() => call("touch", { mode: 1, name: "" })).toThrow("too many");
    expect(call("show")).toBe("4 2 2 3 2 160.0 9 6 abc");
  });

  it("may have 100 commands, and move 300 records in one", async () => {
    const commands = Array.from(
      { length: 100 },
      (_, at) => `export function add${at}(n: i32): i32 { assert(n != ${at}); return (rows[${at}].n += n); }`,
    );
    const { machine } = await build(`class Row { n: i32; at: i64; }
      const rows = new StaticArray<Row>(300);
      for (let i = 0; i < 300; i++) rows[i] = new Row();
      export function shift(): void { for (let i = 299; i > 0; i--) rows[i] = rows[i - 1]; rows[0] = new Row(); }
      ${commands.join("\n")}`);
    const { call } = instanceOf(machine);
    call("add98", { n: 5 });
    call("shift");
    expect([call("add98", { n: 1 }), call("add99", { n: 1 })]).toEqual([1, 6]);
  });

  it.each([
    ["list has the type Array<i32>", "export function set(list: i32[]): void {}"],
    ["Cannot find name 'Nothing'", "export function set(value: Nothing): void {}"],
    ["seen has the type Map<i32,i32>", "const seen = new Map<i32, i32>();"],
    ["list is empty, and cannot grow", "const list: i32[] = [];"],
    ["all[0] has no value", "class A { n: i32; } const all = new StaticArray<A>(2);"],
    ["b is the same object as a", "class A { n: i32; } const a = new A(); let b = a;"],
    ["no null", "class A { n: i32; } let a: A | null = null;"],
    ["make its arrays smaller", "const big = new StaticArray<f64>(4000);"],
    ["its top level fails: broken", 'assert(false, "broken");'],
    ["no clock but now()", "let started = Date.now();"],
    ["@due belongs in a comment", '@due("run") export function next(): i64 { return 1; }'],
    ["has to name an exported command", "/** @due nothing */ export function next(): i64 { return 1; }"],
    [
      "next is marked as a timer or a query: export it (my machine.ts:2)",
      "/** @due run */ function next(): i64 { return 1; }",
    ],
    [
      "or write a loop. See rank (my machine.ts:4)",
      `const scores = new StaticArray<i32>(4);
      export function top(): i32 { return rank(); }
      function rank(): i32 { return scores.sort((a, b) => b - a)[0]; }`,
    ],
    [
      "See dim (my machine.ts:4), find (my machine.ts:5)",
      `const levels = [1, 2, 3]; let sum = levels.reduce((all, each) => all + each, 0);
      function twice(n: i32): i32 { return 2 * n; } function half(n: i32): i32 { return n / 2; }
      class Lamp { dim(isUp: bool): void { const step = isUp ? twice : half; sum = step(sum); } }
      export function find(isUp: bool): i32 { new Lamp().dim(isUp); return levels.findIndex((each) => each > sum); }`,
    ],
  ])("is refused: %s", async (message, text) => {
    await expect(build(`${text}\nexport function run(): void {}`)).rejects.toThrow(message);
  });

  it("backs off a timer that stays due or traps, and runs the others on time", async () => {
    const { machine } = await build(`let next: i64 = 1000;
      export function idle(): void {}
      export function fail(): void { assert(false, "stuck"); }
      export function beat(): void { assert(now() == next, "late"); next += 60000; }
      /** @due idle */ export function a(): i64 { return now(); }
      /** @Due fail */ export function b(): i64 { return 0; }
      /** @due beat */ export function c(): i64 { return next; }`);
    const board = new BoardMachine(machine.program, () => undefined);
    const counts: Record<string, number> = {};
    for (let index = 1; board.due < 3_600_000 && index < 1000; index++) {
      const { code } = board.apply(stamped(envelop(new Uint8Array(0)), board.due), { index });
      const outcome = machine.program.errorOf(code).reason ?? "ok";
      counts[outcome] = (counts[outcome] ?? 0) + 1;
    }
    expect(counts).toEqual({ ok: 60, stuck: 19, "it is still due afterwards": 19 });
  });

  it("gives TypeScript the types of its calls", async () => {
    const { calls } = wasmMachine(await compileMachine("firmware/examples/irrigation.ts")).program.file;
    const directory = temporaryDirectory();
    mkdirSync(join(directory, "node_modules"));
    symlinkSync(resolve("."), join(directory, "node_modules/metalraft"), "junction");
    writeFileSync(join(directory, "package.json"), '{ "type": "module" }');
    writeFileSync(join(directory, "irrigation.wasm.d.ts"), declarationsOf("irrigation", calls));
    writeFileSync(
      join(directory, "main.ts"),
      `import { loadMachine, startBoardMember, startReplica } from "metalraft";
      import type { Irrigation } from "./irrigation.wasm.js";
      const machine = await loadMachine<Irrigation>("irrigation.wasm");
      for (const { commands, queries } of [await startReplica(machine), await startBoardMember(machine, { id: 1, listen: "", data: "" })]) {
        (await commands.water({ zone: 1, amount: 2.5 })) satisfies number;
        (await queries.valve({ zone: 1 })).closesAt satisfies bigint;
        await commands.close();
        // @ts-expect-error
        await commands.water({ zone: 1 });
      }
      await (await startReplica(await loadMachine("thermostat.wasm"))).commands.apply("up");`,
    );
    const flags = ["--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext", "--lib", "es2023"];
    execFileSync(process.execPath, [resolve("node_modules/typescript/bin/tsc"), ...flags, "main.ts"], {
      cwd: directory,
      stdio: "inherit",
    });
  });
});

describe("an upgrade", () => {
  it("copies values by name and type, hands others to migrate, and reports the rest", async () => {
    const old = await build(`class Zone { name: string = ""; litres: i32; wet: bool; }
      const zones = [new Zone(), new Zone()], days = new StaticArray<u8>(2);
      /** @constant */ const table: StaticArray<i32> = [1];
      let gone = 1, narrow: i16 = 0, limit = 10, note = "";
      export function fill(): void { zones[1] = { name: "lawn", litres: 7, wet: true }; days[1] = 3; narrow = 4; note = "dry"; }`);
    const next = await build(
      `class Zone { extra: i32 = 9; litres: f64; name: string = ""; }
      let narrow: i32 = 0, limit = 50, remark = "";
      /** @constant */ const table: StaticArray<i32> = [2];
      const days = new StaticArray<u8>(7), zones = [new Zone(), new Zone(), new Zone()];
      export function show(): Zone { assert(days[1] == 3 && narrow == 0 && limit == 10 && table[0] == 2 && remark == "dry"); return zones[1]; }
      export function migrate(): void {
        for (let i = 0; i < previous.zones.length; i++) zones[i].litres = <f64>previous.zones[i].litres / 2;
        remark = previous.note;
      }`,
      old.file,
    );
    const { call, memory } = instanceOf(old.machine);
    call("fill");
    expect(instanceOf(next.machine, next.machine.program.migrate(memory)).call("show")).toEqual({
      extra: 9,
      litres: 3.5,
      name: "lawn",
    });
    expect(next.warnings.map((warning) => warning.replace(/, (and its|so its).*/, ""))).toEqual([
      "zones[].litres: its type changes from i32 to f64. migrate() reads previous.zones",
      "zones[].wet: it is dropped. migrate() reads previous.zones",
      "gone: it is dropped",
      "narrow: its type changes from i16 to i32",
      "limit: it keeps its present value",
      "note: it is dropped. migrate() reads previous.note",
      "fill: the call is dropped, and is refused from the switch on",
    ]);
  });

  it("warns of a migrate that is left over", async () => {
    const source = "let n = 1; export function up(): void { n++; } export function migrate(): void { n *= 10; }";
    const second = await build(source, (await build(source)).file);
    const third = await build(source, second.file);
    expect([second.warnings, third.warnings]).toEqual([[], [expect.stringContaining("runs again")]]);
    expect(third.file).toMatchObject({
      version: 3,
      origin: second.file.origin,
      previous: { sha256: second.file.sha256 },
    });
  });

  it("takes over from a file of 0.2.0, to either interface", async () => {
    const counter = (
      factor: number,
    ) => `let count = 0, cells: StaticArray<i32> = [0]; @inline const raw = memory.data(4);
      export function apply(): void { count += ${factor} * input.decimal(0, 0); assert(count < 99, "full"); store<i32>(raw, load<i32>(raw) + 1); assert(++cells[0] == load<i32>(raw)); query(); }
      export function query(): void { output.decimal(count); output.text(" "); output.decimal(load<i32>(raw)); }`;
    const rebuilt = await build(counter(1));
    const released = rebuilt.file.previous as MachineFile;
    const { call, memory } = instanceOf(rebuilt.machine.previous as typeof rebuilt.machine);
    expect([call("apply", "5"), call("apply", "1.0")]).toEqual(["5 1", "5 2"]);
    const upgraded = ({ machine }: typeof rebuilt) => instanceOf(machine, machine.program.migrate(memory));
    expect(upgraded(rebuilt).call("apply", "1.0")).toBe("6 3");
    expect(() => upgraded(rebuilt).call("apply", "100")).toThrow("full");

    await expect(build(counter(10), released)).rejects.toThrow("--previous-source");
    await expect(withVariables(released, sourceFile(counter(10)))).rejects.toThrow(
      "does not compile to the previous file",
    );
    const named = await withVariables(released, sourceFile(counter(1)));
    expect(upgraded(await build(counter(10), named)).call("apply", "1")).toBe("15 3");
    expect(
      upgraded(await build("let count = 0; export function up(): i32 { return ++count; }", named)).call("up"),
    ).toBe(6);
  });

  it("is rehearsed by simulate, with the default generators", async () => {
    const source =
      "let sum: i64 = 0; export function add(n: u8): void { sum += n; } /** @query */ export function total(): i64 { return sum; }";
    const { file } = await build(source);
    await simulate((await build(source, file)).machine, { seed: 1, runs: 1 });
    const { machine } = await build(
      `${source} export function migrate(): void { assert(sum == 0, "not empty"); }`,
      file,
    );
    await expect(simulate(machine, { seed: 1, runs: 3 })).rejects.toThrow("not empty");
  });
});

describe("a source that release 0.2.0 builds", () => {
  it("may have its own assert, and any comment", async () => {
    const { machine, warnings } = await build(`function assert(holds: bool): void { if (!holds) output.text("no"); }
      export function apply(): void { assert(input.take("a")); }
      /** @query */ export function query(): void {}`);
    expect([instanceOf(machine).call("apply", "b"), warnings]).toEqual(["no", []]);
  });

  it("keeps format 1 if it is too large for format 2", async () => {
    const checks = Array.from({ length: 600 }, (_, at) => `assert(n != ${at}, "${`${at}`.padEnd(120, "!")}");`);
    const { file, warnings } = await build(`export function query(): void {}
      export function apply(): void { const n = input.decimal(0, 0); ${checks.join("\n")} }`);
    expect([file.format, warnings]).toEqual([
      1,
      [expect.stringContaining("a machine at most 65536"), expect.stringContaining("may stop boards:")],
    ]);
  });
});
