/** The guide's commands and programs for boards. The boards are the firmware as processes. */

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { until } from "../../firmware/consoles.js";
import { buildOnFakes, FakeBoard } from "../../firmware/esp-idf/fake-board.js";
import { BUILT } from "../../firmware/esp-idf/project.js";
import { Board, type BoardOptions } from "../../support/processes/board.js";
import { ROOT } from "../../support/processes/example.js";
import { eventually } from "../../support/processes/harness.js";
import { openLan } from "../../support/processes/lan.js";
import { Reader } from "./reader.js";
import { commands, shapeOf, snippet } from "./snippets.js";

const THREE_BOARDS = "1=192.168.1.21:7400,2=192.168.1.22:7400,3=192.168.1.23:7400";
const KEY = "5e".repeat(32);
const THERMOSTAT = join(BUILT, "../machines/thermostat.wasm");

/** Starts the board at 192.168.1.2N. Without members, it waits to be added. */
async function startBoard(reader: Reader, id: number, options: Partial<BoardOptions> = {}): Promise<Board> {
  const { cluster = 1n, flags = [], members } = options;
  writeFileSync(join(reader.directory, "key"), KEY, { mode: 0o600 });
  const board = new Board({
    id,
    cluster,
    port: await reader.port(`192.168.1.2${id}:7400`),
    flash: join(reader.directory, `${id}.flash`),
    datagramKey: join(reader.directory, "key"),
    flags: ["--election-timeout", "3000", ...flags],
    ...(members === undefined ? {} : { members: await reader.localized(members) }),
  });
  await board.start();
  return board;
}

async function startBoards(
  reader: Reader,
  ids: readonly number[],
  members: string,
  ...flags: string[]
): Promise<Board[]> {
  const boards: Board[] = [];
  for (const id of ids) boards.push(await startBoard(reader, id, { members, flags }));
  return boards;
}

/** Types a line on each board's console, until the leader takes it. */
async function onLeader(reader: Reader, boards: readonly Board[], line: string): Promise<void> {
  const local = await reader.localized(line);
  const isTaken = async () => {
    for (const board of boards) if ((await board.ask(local)).startsWith("ok")) return true;
    return undefined;
  };
  await eventually(line, isTaken, { pause: 200 });
}

/** Waits until a server takes requests. */
async function ready(reader: Reader, address: string): Promise<void> {
  const url = await reader.localized(`http://${address}/readyz`);
  await eventually(url, async () => (await fetch(url)).ok || undefined);
}

test("your own ESP-IDF project forms a cluster, and switches its relay with the cluster's state", async ({ skip }) => {
  const lan = await openLan(skip);
  const reader = new Reader();
  reader.write("snippet.c", snippet("firmware", "start_thermostat"));
  const build = join(reader.directory, "build");
  buildOnFakes(build, { METALRAFT_MACHINE_FILE: `"${THERMOSTAT}"` }, "guide_project");
  const plugIn = async (name: string) =>
    new FakeBoard({ FAKE_FLASH: join(build, name), KEY }, join(build, "guide_project"), await lan.addHost());
  const [first, second, board] = [await plugIn("first"), await plugIn("second"), await plugIn("third")];
  await first.type("create");
  await second.type("join");
  await second.until("members", /(voter.*){2}/);
  await board.type("join");
  await board.until("members", /(voter.*){3}/);
  await first.until("propose set 20.0", /^ok/);
  expect(await board.type("!led")).toBe("0 after 0");

  expect(await board.type("press")).toBe("pressed");
  await board.until("!led", /^1 /);
  expect(await second.type("query")).toBe("value set 20.5, measured 20.0, heating");
  const restarted = await board.powerCycle();
  await restarted.until("!led", /^1 /);
  await first.until("propose measured 25.0", /^ok/);
  await restarted.until("!led", /^0 /);
  await first.until("propose measured 15.0", /^ok/);
  await restarted.until("!led", /^1 /);

  for (const other of [first, second]) await other.powerOff();
  await restarted.until("!led", /^0 /);
  // The board's own copy says that it heats.
  const alone = await restarted.powerCycle();
  await alone.type("press");
  await expect.poll(() => alone.log, { timeout: 20_000 }).toMatch(/^W thermostat: \w/m);
  expect(await alone.type("!pin 4")).toBe("0 after 0");
});

test("the loop of a new port makes a majority with one other board", async () => {
  const reader = new Reader();
  const members = "1=10.0.0.1:7400,2=10.0.0.2:7400,3=10.0.0.3:7400";
  const loop = snippet("porting", "mr_node_tick").replace(/\/\* Sleep .*/, "wait_for_datagram(wait);");
  reader.write("snippet.c", await reader.localized(loop));
  const firmware = join(ROOT, "firmware");
  const includes = ["include", "base", "flash", "frame", "aead", "net", "node", "settings", "ports/posix"];
  const parts = ["node", "flash", "frame", "kv", "aead"].map((part) => `parts/${part}/libmr_${part}.a`);
  const libraries = ["libposix_node.a", ...parts, "parts/aead/libmr_mbedtls.a", "libmetalraft.a", "base/libmr_base.a"];
  const program = join(reader.directory, "port");
  const sources = [join(ROOT, "tests/e2e/guide/port.c"), ...libraries, "libvmlib.a", "-lm", "-lpthread"];
  const flags = [reader.directory, ...includes.map((name) => join(firmware, name))].map((path) => `-I${path}`);
  execFileSync("cc", ["-Wall", "-Wextra", "-Werror", `-DKEY="${KEY}"`, ...flags, ...sources, "-o", program], {
    cwd: BUILT,
  });

  reader.write("key", KEY);
  const common = { cluster: 1n, members: await reader.localized(members), datagramKey: join(reader.directory, "key") };
  const boardAt = async (id: number, options: Partial<BoardOptions>) => {
    const [port, flash] = [await reader.port(`10.0.0.${id}:7400`), join(reader.directory, `${id}.flash`)];
    const board = new Board({ ...common, id, port, flash, ...options });
    await board.start();
    return board;
  };
  const [own, second, third] = [await boardAt(1, { program }), await boardAt(2, {}), await boardAt(3, {})];
  const greeting = () => eventually("a read", async () => /^value \d+ (.*)/.exec(await third.ask("get greeting"))?.[1]);
  // A first start needs all three boards.
  await onLeader(reader, [second], "put greeting first");
  await greeting();
  await third.kill();
  await onLeader(reader, [second], "put greeting hello");
  await Promise.all([own.kill(), second.kill()]);
  // Now only the port's flash has the value.
  await own.start();
  await third.start();
  expect(await greeting()).toBe("hello");
});

test("a window into a cluster of boards, and its administration", async () => {
  const reader = new Reader();
  const boards = await startBoards(reader, [1, 2, 3], THREE_BOARDS);
  await onLeader(reader, boards, "put greeting hello");
  await reader.type(...commands("boards-and-servers", "--listen 192.168.1.10:7400"));
  await onLeader(reader, boards, /metalraft>(.*)/.exec(snippet("boards-and-servers", "metalraft>learner"))?.[1] ?? "");
  await ready(reader, "192.168.1.10:8080");
  await reader.type(...commands("boards-and-servers", "good morning"));
  await startBoard(reader, 5);
  await reader.type(...commands("boards-and-servers", "metalraft promote 4"));
  expect(await reader.type("metalraft status --node 192.168.1.10:8080")).toContain("node 4 leads");
});

test("both kinds from the start, and a server that continues without its boards", async () => {
  const reader = new Reader();
  const members = "1=192.168.1.10:7400,http=192.168.1.10:8080,2=192.168.1.22:7400,3=192.168.1.23:7400";
  const boards = await startBoards(reader, [2, 3], members);
  await reader.type(...commands("boards-and-servers", "--member 1="));
  await reader.type("metalraft put large value --node 192.168.1.10:8080");
  await eventually("the server's copy", async () => {
    const copy = await fetch(await reader.localized("http://192.168.1.10:8080/v1/kv/large?consistency=local"));
    return copy.ok || undefined;
  });
  await reader.stopServers();
  for (const board of boards) await board.kill();

  await reader.type(
    ...commands("boards-and-servers", "metalraft recover"),
    ...commands("boards-and-servers", "/v1/kv/filler"),
  );
  const board = await startBoard(reader, 5, { cluster: 2n });
  await reader.type("metalraft add 5=192.168.1.25:7400,board --node 192.168.1.10:8080");
  expect(await board.ask("get filler")).toMatch(/^value \d+ \.$/);
  expect(await board.status()).toMatchObject({ installs: 1, keys: 1 });
});

test("from boards to servers", async () => {
  const reader = new Reader();
  const boards = await startBoards(reader, [1, 2, 3], THREE_BOARDS);
  await onLeader(reader, boards, "put greeting hello");
  const [{ line } = { line: "" }] = commands("boards-and-servers", "--listen 10.0.0.4:7400");
  for (const id of ["4", "5", "6"]) await reader.type(line.replace(/\b4\b/g, id));
  await onLeader(reader, boards, "add 4 10.0.0.4:7400,http=10.0.0.4:8080");
  await ready(reader, "10.0.0.4:8080");
  await reader.type(...commands("boards-and-servers", "metalraft replace 2"));
  for (const board of boards) await board.kill();
  expect(await reader.type("metalraft get greeting --node 10.0.0.6:8080")).toContain("hello");
});

test("a server with certificates and a key for datagrams", async () => {
  const reader = new Reader();
  const [{ line } = { line: "" }] = commands("security", "--transport udp");
  const own = "--id 1 --cluster 0x1 --data data/1 --member 1=10.0.0.1:7400,http=10.0.0.1:8080";
  await reader.type("metalraft certs --node 1=10.0.0.1", line.replace("...", own));
  await reader.type("metalraft put a 1 --certs certs --node 10.0.0.1:8080");
});

test("one .wasm file in Node, in the simulator and among boards", async () => {
  const reader = new Reader({ assemblyscript: join(ROOT, "node_modules/assemblyscript") });
  const source = snippet("wasm-machines", "// irrigation.ts");
  reader.write("irrigation.ts", source);
  const [, build = ""] = commands("wasm-machines", "npm install");
  await reader.type(build);
  const members = 'const members = { 1: "10.0.0.1:7001" };';
  const rest = "console.log(await replica.commands.water({ zone: 1, amount: 1 })); await replica.stop();";
  const [inNode, simulated] = [snippet("wasm-machines", "startReplica("), snippet("wasm-machines", "simulate(")];
  expect(await reader.run(members, inNode, rest, simulated)).toBe("3.5");

  reader.write("board.c", snippet("wasm-machines", "report_flow("));
  const firmware = (path: string) => join(ROOT, "firmware", path);
  const includes = ["include", "ports/esp-idf/components/metalraft/include"].map((path) => `-I${firmware(path)}`);
  execFileSync("cc", ["-std=c99", "-Wall", "-Wextra", "-Werror", "-O2", ...includes, "-c", "board.c"], {
    cwd: reader.directory,
  });

  const boards = await startBoards(
    reader,
    [1, 2, 3],
    THREE_BOARDS,
    "--machine",
    join(reader.directory, "irrigation.wasm"),
  );
  await onLeader(reader, boards, "water 2 1");
  await reader.run(snippet("wasm-machines", "startBoardMember("), "await member.stop();");
  expect(await boards[0]?.ask("isOpen")).toBe("value true");
  expect(await boards[0]?.ask("water 1 2.5")).toMatch(/^ok \d+ 2.5$/);
  expect(await boards[0]?.ask("water 9 1")).toBe("refused: no such zone");

  reader.write(
    "irrigation.ts",
    source.replace("openings: u16", "openings: u32") + snippet("wasm-machines", "migrate()"),
  );
  for (const command of commands("wasm-machines", "--previous")) await reader.type(command);
  expect(await reader.run(members, inNode, rest)).toBe("7");
});

test("a command recognizes a retry by its request id, also on another board and after a restart", async () => {
  const reader = new Reader({ assemblyscript: join(ROOT, "node_modules/assemblyscript") });
  reader.write("irrigation.ts", snippet("wasm-machines", "// irrigation.ts") + snippet("wasm-machines", "waterOnce("));
  await reader.type("metalraft machine build irrigation.ts");
  const boards = await startBoards(
    reader,
    [1, 2, 3],
    THREE_BOARDS,
    "--machine",
    join(reader.directory, "irrigation.wasm"),
  );
  const [first, second] = boards as [Board, Board];
  const total = async (board: Board, line: string) => (await until(board, line, /^ok/)).split(" ")[2];
  expect(await total(first, "waterOnce 71 1 2.5")).toBe("2.5");
  for (let request = 1; request < 16; request++) await total(second, `waterOnce ${request} 1 1`);
  await first.kill().then(() => first.start());
  for (const board of boards) expect(await total(board, "waterOnce 71 1 2.5")).toBe("2.5");
  expect(await total(first, "waterOnce 72 1 2.5")).toBe("20");
  expect(await first.ask("waterOnce 0 1 1")).toMatch(/^refused: /);
});

test("the reference's board as a process", async () => {
  const reader = new Reader();
  const [, { line, shown } = { line: "", shown: [] }] = commands("reference/boards", "metalraft-node --id");
  const [program = "", ...args] = (await reader.localized(line)).split(" ");
  const output = execFileSync(join(ROOT, program), args, { cwd: reader.directory, input: "", encoding: "utf8" });
  expect(shapeOf(output.trim())).toBe(shapeOf(shown.join("\n")));
});
