/** Typed machines on every engine: the console's calls, the outcomes of V8, and an upgrade. */

import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { startBoardMember } from "../../host/boards/board-member.js";
import { formatResult, helpOf, parseArguments } from "../../host/cli/boards/call-line.js";
import { EmulatedBoard, whyNoBoards } from "../../host/cli/boards/emulated-board.js";
import { NODE_ENGINES } from "../../host/tools/firmware/firmware-rv32.mjs";
import { CallCodec } from "../../host/wasm-machine/call-codec.js";
import { headerOf } from "../../host/wasm-machine/compiler/bindings.js";
import type { Call } from "../../host/wasm-machine/schema.js";
import { loadMachine, type TypedMachine } from "../../host/wasm-machine/wasm-machine.js";
import { instanceOf } from "../host/wasm-machine/sources.js";
import { byExtent } from "../support/extent.js";
import { Board, boardIsBuilt } from "../support/processes/board.js";
import { temporaryDirectory } from "../support/processes/harness.js";
import { freePorts } from "../support/processes/ports.js";
import { agree, built, digestOf, until } from "./consoles.js";

const CALLS = [
  'push -128 18446744073709551615 -9223372036854775808 17.30 true "é ☃"',
  'push 127 0 9223372036854775807 -1e-9 0 ""',
  "push -0x80 0xFFFFffffFFFFffff -0X10 1 1 hex",
  ...["sample 0", "sample 1", "rename 🌱", "extend s", "rename x"],
  ...["0.1", "-17.30", "1e21", "123456789.125", "5e-7", "1e300"].flatMap((value) => [`echo ${value}`, `bits ${value}`]),
  ...["0 0", "-0 0", "-1 0", "2.5 3", "1e-300 1e20", "-7.5 0.1"].map((operands) => `divide ${operands}`),
];
const LISTS = [
  ...["raise Low", "levels 1", "raise 0x10", "raise 7", "raise Normal", "levels 2", "levels 0"],
  ...['record 2 Bar -7 "é!"', "all", "squares 5", "swapped", "swapped"],
];
const MISFITS = [
  "sample",
  "sample 65536",
  "sample -1",
  "sample 0x",
  "sample 0x10000",
  "sample 1f",
  "sample 1.5",
  "sample 1 2",
  "echo 1e999",
  "echo x",
  `rename ${"x".repeat(33)}`,
  "push 128 0 0 0 0 a",
  "push 0 0 0 0 2 a",
];

const ON_POSIX = NODE_ENGINES.map((engine) => ({ engine, port: "posix" }));
const EMULATED = byExtent({ quick: ["hybrid"] as const, all: NODE_ENGINES }).map((engine) => ({
  engine,
  port: "qemu-rv32",
}));

describe.each([...ON_POSIX, ...EMULATED])("the engine $engine on $port", ({ engine, port: kind }) => {
  const program = built(`posix-${engine}/metalraft-node`);
  const isMissing = kind === "posix" ? !existsSync(program) : whyNoBoards(engine) !== undefined;

  /** A cluster of one board, which each call restarts with another machine. */
  async function flasher() {
    const [port = 0] = await freePorts(1);
    const options = {
      id: 1,
      cluster: 1n,
      port,
      flash: join(temporaryDirectory(), "flash"),
      members: `1=127.0.0.1:${port}`,
    };
    let board: Board | EmulatedBoard | undefined;
    onTestFinished(() => board?.kill());
    return async (name: string) => {
      const machine = built(`machines/${name}.wasm`);
      await board?.kill();
      board =
        kind === "posix"
          ? new Board({ ...options, program, flags: ["--machine", machine] })
          : new EmulatedBoard({ ...options, interpreter: engine, machine });
      await board.start();
      await until(board, "status", /"role":"LEADER"/);
      return board;
    };
  }

  async function expectStackLeft(board: Board | EmulatedBoard): Promise<void> {
    if (board instanceof Board) return;
    const { stack, stackUsed } = JSON.parse(await board.ask("memory"));
    expect(stackUsed).toBeLessThan(stack * 0.9);
  }

  /** Runs a machine on a board, on a learner in Node, and alone on V8. */
  async function besideV8(name: string) {
    const board = await (await flasher())(name);
    const machine = await loadMachine<TypedMachine>(built(`machines/${name}.wasm`));
    const listen = `127.0.0.1:${(await freePorts(1))[0]}`;
    const member = await startBoardMember(machine, { id: 2, listen, data: temporaryDirectory() });
    onTestFinished(() => member.stop());
    await until(board, `learner 2 ${listen}`, /^ok/);
    const own = instanceOf(machine);
    const onV8 = (line: string) => {
      const call = machine.program.file.calls.find(({ name }) => name === line.split(" ")[0]) as Call;
      return formatResult(call, own.call(call.name, parseArguments(call, line.slice(call.name.length))));
    };
    const expectMisfit = async (line: string) => {
      const response = await board.ask(line);
      expect(response, line).toMatch(/^refused: the arguments do not fit .*: \S+ (must be|is missing|are too many)/);
      expect(() => onV8(line), line).toThrow(response.slice("refused: ".length));
    };
    const expectSame = async (line: string) => {
      expect((await board.ask(line)).replace(/^(ok \d+|value) ?/, ""), line).toBe(onV8(line));
      await agree(async () => [member.digest, await digestOf(board)]);
    };
    return { board, expectMisfit, expectSame, help: helpOf(machine.program.file.calls) };
  }

  it.skipIf(isMissing)("has the results and the states of V8", async () => {
    const { board, expectMisfit, expectSame } = await besideV8("kinds");
    for (const line of MISFITS) await expectMisfit(line);
    expect(await board.ask("local sample 101")).toBe("refused: nobody remembers that");
    expect(await board.ask("propose overflow")).toMatch("refused: an array of the state is fixed");
    expect(await board.ask("what")).toMatch("refused: there are push, rename,");
    for (const line of CALLS) await expectSame(line);
    await expectStackLeft(board);
  });

  it.skipIf(isMissing)("shows enums and arrays as Node does", async () => {
    const { board, expectMisfit, expectSame, help } = await besideV8("lists");
    for (const line of ["raise Lo", "raise Lower", "raise raise#0", "record 0 Bar"]) await expectMisfit(line);
    for (const line of LISTS) await expectSame(line);
    expect(await board.ask("help")).toMatch(`${help}; also help CALL`);
    expect(await board.ask("help raise")).toBe("raise level:Level(Low, Normal, High)");
    const [, shown = "", more] =
      /^value \[(0, 1, 4, .*), \.{3} (\d+) more]$/.exec(await board.ask("squares 1024")) ?? [];
    expect(shown.split(", ").length + Number(more)).toBe(1024);
    expect(await board.ask("squares 1025")).toMatch("refused: the array is too long");
    await expectStackLeft(board);
  });

  it.skipIf(isMissing)("switches to the next machine, unless the migration traps", async () => {
    const flash = await flasher();
    expect(await (await flash("tally-1")).ask("add 13")).toMatch(/^ok \d+ 13$/);
    const trapped = await flash("tally-2");
    expect(await trapped.ask("add 0")).toMatch(/^ok \d+ 13$/);
    expect(await trapped.ask("migrated")).toMatch("refused: there are add,");
    expect(await trapped.ask("transfer 9")).toMatch("refused: there are add,");
    expect(await trapped.ask("cluster transfer 9")).not.toMatch("there are add,");
    expect(await (await flash("tally-1")).ask("add 1")).toMatch(/^ok \d+ 14$/);
    const switched = await flash("tally-2");
    expect(await until(switched, "migrated", /^value/)).toBe("value 1");
    await expectStackLeft(switched);
    expect(await (await flash("tally-2")).ask("total")).toBe("value 14");
  });
});

describe.skipIf(!existsSync(built("machines/lists.wasm")))("the C header", () => {
  /** Runs a program of firmware/wasm/test/ with a machine's header. */
  async function runWithHeader(name: string, source: string) {
    const { calls } = (await loadMachine(built(`machines/${name}.wasm`))).program.file;
    const directory = temporaryDirectory();
    writeFileSync(join(directory, `${name}.wasm.h`), headerOf(name, calls));
    const includes = [directory, "firmware/include", "firmware/ports/esp-idf/components/metalraft/include"];
    const flags = [
      ..."-std=c99 -O2 -Wall -Wextra -Werror -pedantic".split(" "),
      ...includes.map((path) => `-I${path}`),
    ];
    const program = join(directory, "test");
    execFileSync("cc", [...flags, `firmware/wasm/test/${source}`, "-o", program]);
    return { calls, lines: execFileSync(program, { encoding: "utf8" }).trimEnd().split("\n") };
  }

  it("encodes a call as Node does, and decodes its result", async () => {
    const { calls, lines } = await runWithHeader("kinds", "header_test.c");
    const sample = { small: -3, wide: 2n ** 64n - 1n, signed: -9n, ratio: 0.25, isOn: true, label: "lawn" };
    expect(lines).toEqual([
      Buffer.from(new CallCodec(calls[0] as Call).encode({ sample })).toString("hex"),
      "-3 18446744073709551615 -9 0.25 1 lawn",
      "a text is NULL, or longer than its bound",
      "refused",
    ]);
  });

  it("unpacks an array in the caller's buffer, unless that is too short", async () => {
    const records = "bar -7 hi;litre 5 ;bar 6 !;";
    const { lines } = await runWithHeader("lists", "array_header_test.c");
    expect(lines).toEqual([records, records, "the result is longer than the buffer for it", "6"]);
  });
});

it.skipIf(!boardIsBuilt)("a damaged previous machine does not run under the name of the intact one", async () => {
  const directory = temporaryDirectory();
  const file = join(directory, "damaged.wasm");
  const bytes = readFileSync(built("machines/thermostat.wasm"));
  bytes.write("b", bytes.lastIndexOf(Buffer.from("heating", "utf16le")));
  writeFileSync(file, bytes);
  await expect(loadMachine(file)).rejects.toThrow("its previous machine is damaged");
  const [port = 0] = await freePorts(1);
  const board = new Board({ id: 1, cluster: 1n, port, flash: join(directory, "flash"), flags: ["--machine", file] });
  await expect(board.start()).rejects.toThrow("or is damaged");
});
