/** Boards and servers of the previous release beside those of this one. */

import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { startBoardMember } from "../../../host/boards/board-member.js";
import { buildMachine } from "../../../host/wasm-machine/compile.js";
import { readMachineFile } from "../../../host/wasm-machine/file.js";
import { type TypedMachine, wasmMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { until } from "../../firmware/consoles.js";
import { byExtent } from "../../support/extent.js";
import { BOARD, Board } from "../../support/processes/board.js";
import { type Kind, ServeCluster, type StartOptions } from "../../support/processes/cluster.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { Kept } from "../../support/processes/kept.js";
import { freePorts } from "../../support/processes/ports.js";
import { RELEASES } from "./older.js";

const ALL = [1, 2, 3];
const KINDS: Kind[][] = [
  ["board", "board", "board"],
  ["server", "board", "board"],
  ["board", "server", "server"],
];
const CASES = byExtent({
  quick: KINDS.slice(0, 2).map((kinds) => ({ kinds, isEncrypted: kinds.includes("server") })),
  all: KINDS.flatMap((kinds) => [false, true].map((isEncrypted) => ({ kinds, isEncrypted }))),
});

async function plan({ isEncrypted, kinds }: (typeof CASES)[number]) {
  const cluster = await ServeCluster.mixed(...kinds);
  const kept = new Kept(cluster);
  const datagramKey = join(cluster.directory, "datagrams.key");
  writeFileSync(datagramKey, randomBytes(32).toString("hex"));
  const start = (id: number, release: StartOptions = {}) =>
    cluster.start(id, { first: ALL, ...release, ...(isEncrypted && { datagramKey }) });
  let writes = 0;
  /** Writes while each member leads in turn, and while each is down. */
  const exercise = async () => {
    for (const id of ALL) {
      await cluster.transfer(ALL, id);
      await kept.write(`key-${writes++ % 16}`, `${writes}`);
      const others = ALL.filter((other) => other !== id);
      await cluster.kill(id);
      await kept.write(`key-${writes++ % 16}`, `${writes}`, others);
      await cluster.start(id);
    }
    await kept.expectOn(ALL);
  };
  const replace = async (id: number, release?: StartOptions) => {
    await cluster.kill(id);
    await start(id, release);
    await exercise();
  };
  return { cluster, exercise, replace, start };
}

describe.each(CASES)("$kinds, encrypted: $isEncrypted", (one) => {
  it.each(RELEASES)("upgrade from $name node by node, go back, and keep their identity", async ({ older }) => {
    const { cluster, exercise, replace, start } = await plan(one);
    await Promise.all(ALL.map((id) => start(id, older)));
    await exercise();
    await replace(1);
    await replace(2);
    await replace(1, older);
    await replace(3);
    await replace(1);
    const identity = await cluster.identity();
    await replace(2, older);
    await replace(2);
    expect(await cluster.identity()).toBe(identity);
  });
});

it.each(RELEASES)(
  "the door of $name is flashed board by board, and then has the date under each leader",
  async ({ older }) => {
    const directory = temporaryDirectory();
    const oldDoor = join(dirname(older.program), "../machines/door.wasm");
    const { bytes } = await buildMachine("firmware/examples/door.ts", readMachineFile(readFileSync(oldDoor)));
    const [newDoor, keyFile] = [join(directory, "door.wasm"), join(directory, "key")];
    writeFileSync(newDoor, bytes);
    writeFileSync(keyFile, randomBytes(32).toString("hex"), { mode: 0o600 });
    const ports = await freePorts(4);
    const address = (id: number) => `127.0.0.1:${ports[id - 1]}`;
    const common = { cluster: 1n, datagramKey: keyFile, members: ALL.map((id) => `${id}=${address(id)}`).join() };
    const boards = new Map<number, Board>();
    const flash = async (id: number, program: string, machine: string) => {
      await boards.get(id)?.kill();
      const own = { id, port: ports[id - 1] ?? 0, flash: join(directory, `${id}`), flags: ["--machine", machine] };
      const board = new Board({ ...common, ...own, program });
      boards.set(id, board);
      await board.start();
      return board;
    };
    const first = await flash(1, older.program, oldDoor);
    for (const id of [2, 3]) await flash(id, older.program, oldDoor);
    await until(first, "enrol 7 Ada Guest", /^ok/);
    // Until the switch, a new board shows the enum as a number.
    const admits = (board: Board) => until(board, "swipe 7", /^ok \d+ (0|Granted)$/);
    for (const id of [1, 2]) await admits(await flash(id, BOARD, newDoor));
    await admits(await flash(1, older.program, oldDoor));
    for (const id of [3, 1]) await admits(await flash(id, BOARD, newDoor));

    const options = { id: 4, listen: address(4), data: join(directory, "4"), keyFile };
    const member = await startBoardMember(wasmMachine<TypedMachine>(bytes), {
      ...options,
      electionTimeout: 300,
      onNotice() {},
    });
    onTestFinished(() => member.stop());
    const leader = () => eventually("a leader", async () => boards.get((await boards.get(1)?.status())?.leader ?? 0));
    await until({ ask: async (line) => (await leader()).ask(line) }, `add 4 ${address(4)}`, /^ok/);
    await eventually("the switch", () => member.version === 2 || undefined);
    // Hours that never come: the door responds Closed only if it has the date.
    await until(boards.get(1) as Board, "schedule Guest 0 0", /^ok/);
    await until(await leader(), "swipe 7", /Closed/);
    await until(await leader(), "members", /4 voter/);
    await until(await leader(), "transfer 4", /^ok/);
    await eventually("the Node member to lead", () => member.node.isLeader || undefined);
    await until(boards.get(1) as Board, "swipe 7", /Closed/);
  },
);
