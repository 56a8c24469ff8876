/** Enums and arrays in the calls of a typed machine, and what an upgrade does to calls and enums. */

import { writeFileSync } from "node:fs";
import { beforeAll, describe, expect, it } from "vitest";
import { buildMachine } from "../../../host/wasm-machine/compile.js";
import { declarationsOf } from "../../../host/wasm-machine/compiler/bindings.js";
import { identityOf } from "../../../host/wasm-machine/file.js";
import { MachineFileError } from "../../../host/wasm-machine/layout.js";
import { type TypedMachine, wasmMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { build, COMPILE_TIMEOUT, instanceOf, sourceFile } from "./sources.js";

describe("a machine with enums and arrays", () => {
  let bytes: Uint8Array;
  let machine: TypedMachine;
  beforeAll(async () => {
    ({ bytes } = await buildMachine("firmware/wasm/test/lists.ts"));
    machine = wasmMachine<TypedMachine>(bytes);
  }, COMPILE_TIMEOUT);

  it("takes a member by its name or its number, and returns the number", () => {
    const { call } = instanceOf(machine);
    expect([call("raise", { level: "Low" }), call("raise", { level: 16 }), call("levels", { count: 2 })]).toEqual([
      0,
      -1,
      [16, 16],
    ]);
    for (const level of ["low", "constructor", "16"])
      expect(() => call("raise", { level })).toThrow("expected one of Low, Normal, High");
  });

  it("returns arrays up to their bound", () => {
    const { call } = instanceOf(machine);
    call("record", { slot: 1, reading: { unit: "Bar", value: -7, note: "é!" } });
    const empty = { unit: 0, value: 0, note: "" };
    expect(call("all")).toEqual([empty, { unit: 1, value: -7, note: "é!" }, empty]);
    for (const count of [0, 3, 1024])
      expect(call("squares", { count })).toEqual(Array.from({ length: count }, (_, at) => at * at));
    expect(() => call("squares", { count: 1025 })).toThrow("the array is too long for a result");
    expect(() => call("levels", { count: 3 })).toThrow("the array is too long for a result");
  });

  it("declares them for TypeScript", () => {
    const declarations = declarationsOf("level", machine.program.file.calls);
    expect(declarations).toContain(
      "export declare const enum LevelEnum {\n  Low = -1,\n  Normal = 0,\n  High = 16,\n}",
    );
    expect(declarations).toContain("raise: (input: { level: keyof typeof LevelEnum | number }) => number;");
    expect(declarations).toContain("all: () => { unit: number; value: number; note: string }[];");
  });

  it("is refused if a name is damaged, and then has another identity", () => {
    const damaged = Buffer.from(bytes);
    damaged.write("2", damaged.indexOf("High=16") + "High=".length);
    expect(() => wasmMachine(damaged)).toThrow("a table in it is damaged");
    expect(identityOf(damaged)).not.toBe(identityOf(bytes));
  });
});

it("a source with an enum keeps the identities of release 0.3.0", { timeout: COMPILE_TIMEOUT }, async () => {
  const source = "enum Side { In, Out } let side = Side.In; export function turn(to: Side): void { side = to; }";
  const first = await build(source);
  const second = await build(source, first.file);
  expect(second.file.enums).toEqual([{ name: "Side", members: { In: 0, Out: 1 } }]);
  expect([first, second].map(({ file }) => file.sha256.slice(0, 16))).toEqual(["5458ab4bc9d2bdf1", "61b5c27d5b61b5f5"]);
});

it("a file that can be deployed is refused if any byte is damaged", { timeout: COMPILE_TIMEOUT }, async () => {
  const source = "let count: u32 = 0; export function add(): void { count += 123456; }";
  const { bytes = new Uint8Array() } = (await build(source, (await build(source)).file)).file;
  const sectionName = Buffer.from(bytes).indexOf("metalraft.notes");
  expect(sectionName).toBeGreaterThan(0);
  // Under another name, the notes are not read, and the machine is intact.
  const isName = (at: number) => at >= sectionName - 1 && at < sectionName + "metalraft.notes".length;
  for (const [at, byte] of bytes.entries()) {
    const damaged = Uint8Array.from(bytes).fill(byte ^ 1, at, at + 1);
    if (!isName(at)) expect(() => wasmMachine(damaged), `byte ${at}`).toThrow(MachineFileError);
  }
});

it("an upgrade warns of renumbered enums, and of each call that changes", { timeout: COMPILE_TIMEOUT }, async () => {
  const source = (roles: string, sides: string, modes: string, field: string, call: string) => `
    enum Role { ${roles} }
    enum ${sides}
    enum Mode { ${modes} }
    class Lock { isOpen: bool = false; ${field} }
    const lock = new Lock();
    let stored: u8 = 0;
    export function assign(role: Role): void { stored = <u8>role; }
    export function set(mode: Mode): void { lock.isOpen = mode == Mode.On; }
    export function ${call}(): void {}
    /** @query */ export function position(): Lock { return lock; }`;
  const old = await build(source("Staff, Blocked", "Side { In, Out }", "Off, On", "", "knock"));
  const changed = source("Staff, Guest, Blocked", "Way { Out, In }", "Off, On, Auto", "uses: u16 = 0;", "ring");
  expect((await build(changed, old.file)).warnings.map((warning) => warning.split(". ")[0])).toEqual([
    "Role: the state keeps its numbers, but 1 was Blocked, and is now Guest",
    "Way: the state keeps its numbers, but 0 was In, and is now Out; 1 was Out, and is now In",
    "assign: the numbers of Role change, so its callers have to change at the switch",
    "knock: the call is dropped, and is refused from the switch on",
    "position: its signature changes from (query -> isOpen:bool) to (query -> isOpen:bool uses:u16)",
  ]);
  const { warnings } = await build(changed, { ...old.file, enums: [] });
  expect(warnings[0]).toMatch(/^Role, Way, Mode: the previous file names no enums/);
});

it.each([
  ["latin1", /my machine.ts is not text in UTF-8.*\(line 2\)/],
  ["utf16le", /my machine.ts is not text in UTF-8.*\(line 1\)/],
] as const)("a source in %s without a mark is refused", { timeout: COMPILE_TIMEOUT }, async (encoding, message) => {
  const source = sourceFile("");
  writeFileSync(source, 'export function f(): void {\n  assert(false, "geöffnet");\n}', encoding);
  await expect(buildMachine(source)).rejects.toThrow(message);
});
