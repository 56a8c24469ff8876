/** The limits of boards that need processes: Node members and servers as leaders, and many members. */

import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { startBoardMember } from "../../../host/boards/board-member.js";
import { loadMachine, type TypedMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { agree, built, digestOf, until } from "../../firmware/consoles.js";
import { build, COMPILE_TIMEOUT } from "../../host/wasm-machine/sources.js";
import { Board, boardIsBuilt } from "../../support/processes/board.js";
import { ServeCluster } from "../../support/processes/cluster.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { Kept } from "../../support/processes/kept.js";
import { freePorts } from "../../support/processes/ports.js";

const patient = { timeout: COMPILE_TIMEOUT };
const tally = (version: number) => built(`machines/tally-${version}.wasm`);

/** Member 1 creates a cluster, as a board or in Node. The others wait to be added. */
async function desk(size: number, file = tally(1)) {
  const directory = temporaryDirectory();
  const keyFile = join(directory, "key");
  writeFileSync(keyFile, randomBytes(32).toString("hex"), { mode: 0o600 });
  const ports = await freePorts(size);
  const address = (id: number) => `127.0.0.1:${ports[id - 1]}`;
  const notices: string[] = [];
  const startBoard = async (id: number) => {
    const board = new Board({
      id,
      cluster: 1n,
      port: ports[id - 1] ?? 0,
      flash: join(directory, `${id}.flash`),
      datagramKey: keyFile,
      flags: ["--machine", file],
      ...(id === 1 && { members: `1=${address(1)}` }),
    });
    await board.start();
    return board;
  };
  const startMember = async () => {
    const member = await startBoardMember(await loadMachine<TypedMachine>(file), {
      id: 1,
      listen: address(1),
      members: { 1: address(1) },
      data: join(directory, "data"),
      keyFile,
      electionTimeout: 300,
      onNotice: ({ message }) => notices.push(message),
    });
    onTestFinished(() => member.stop());
    await member.catchUp();
    return member;
  };
  return { address, notices, startBoard, startMember };
}

describe.skipIf(!boardIsBuilt)("boards", patient, () => {
  it("join after 600 commands under a Node member", async () => {
    const { address, startBoard, startMember } = await desk(2);
    const leader = await startMember();
    for (let count = 0; count < 600; count++) await leader.commands["add"]?.({ amount: 1 }, patient);
    const board = await startBoard(2);
    await board.ask(`join ${address(1)}`);
    await until(board, "members", /2 voter/);
    await board.kill();
    await board.start();
    await until(board, "total", /^value 600$/);
  });

  it("join after 600 commands under a server, which sends its whole log", async () => {
    const cluster = await ServeCluster.mixed("server", "board");
    const kept = new Kept(cluster);
    await cluster.start(1, { first: [1], flags: ["--snapshot-bytes", "32768"] });
    for (let count = 0; count < 600; count++) await kept.write(`key-${count % 10}`, `${count}`);
    await cluster.start(2);
    await cluster.done("add", cluster.member(2));
    expect(await cluster.board(2).status()).toMatchObject({ installs: 0 });
    await cluster.kill(2);
    await cluster.start(2);
    await kept.expectOn([1, 2]);
  });

  it.each([false, true])("get a Node leader's snapshot after two switches; it has restarted: %s", async (restarts) => {
    const { address, startBoard, startMember } = await desk(2);
    let leader = await startMember();
    const board = await startBoard(2);
    const add = () => leader.node.addMember({ id: 2, address: address(2) }, { promote: false });
    await add();
    await until(board, "add 2", /^ok/);
    await board.kill();
    await leader.node.removeMember(2);
    for (const version of [2, 3]) await leader.deploy(tally(version), patient);
    if (restarts) leader = await leader.stop().then(startMember);
    await board.start();
    await add();
    await until(board, "migrated", /^value 11$/);
    expect((await board.status())?.installs).toBeGreaterThan(0);
  });

  it("are five, with addresses of 64 bytes, while twenty come and go under one leader", async () => {
    const { address, startBoard } = await desk(25);
    const longest = (id: number, bytes = 64) => `${`${address(id)},http=`.padEnd(bytes - 2, "h")}:1`;
    const leader = await startBoard(1);
    const boards: Board[] = [];
    expect(await leader.ask(`learner 2 ${longest(2, 65)}`)).toContain("the address is longer");
    for (let id = 2; id <= 25; id++) {
      const leaving = id > 5 ? boards.shift() : undefined;
      if (leaving) await leaving.kill().then(() => until(leader, `remove ${leaving.id}`, /^ok/));
      const board = await startBoard(id);
      boards.push(board);
      await until(leader, `learner ${id} ${longest(id)}`, /^ok/);
      for (let count = 0; count < 25; count++) await until(board, "add 1", /^ok/);
    }
    expect(await leader.ask("learner 26 127.0.0.1:1")).toContain("no room for more than 5");
    expect(await leader.status()).toMatchObject({ term: 1 });
    await agree(() => Promise.all([leader, ...boards].map(digestOf)));
  });

  it("warn once of a timer that has much to catch up on, as a Node member does", async () => {
    const { file } = await build(`let next: i64 = NEVER;
      export function miss(minutes: i32): void { next = now() - minutes * 60_000 - 1; }
      export function sample(): void { next += 60_000; }
      /** @due sample */
      export function samplingTime(): i64 { return next; }
      /** @query */
      export function isLate(): bool { return next <= now(); }`);
    const path = join(temporaryDirectory(), "sampler.wasm");
    writeFileSync(path, file.bytes ?? "");
    const board = await (await desk(1, path)).startBoard(1);
    const { notices, startMember } = await desk(1, path);
    const { commands, queries } = await startMember();
    const warnings = () => [board.log, notices.join()].map((log) => log.split("a timer is catching up").length - 1);
    for (const minutes of [60, 250]) {
      await until(board, `miss ${minutes}`, /^ok/);
      await commands["miss"]?.({ minutes }, patient);
      await until(board, "isLate", /false/);
      await eventually("the last run", async () => !(await queries["isLate"]?.(undefined, patient)) || undefined);
      expect(warnings()).toEqual(minutes === 60 ? [0, 0] : [1, 1]);
    }
  });
});
