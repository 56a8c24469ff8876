/** Installed boards and a Node member get another machine, or other addresses. All datagrams stay on loopback. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { type BoardMemberOptions, startBoardMember } from "../../../host/boards/board-member.js";
import { loadMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { agree, digestOf, until } from "../../firmware/consoles.js";
import { BOARD, Board, type BoardOptions, boardIsBuilt } from "../../support/processes/board.js";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";

const TALLY = join(BOARD, "../../machines/tally-1.wasm");
const OTHER = join(BOARD, "../../machines/irrigation.wasm");

/** Board 1 has founded the cluster, board 2 and Node member 3 have joined it, the total is 5, and all are off. */
async function installation(key?: string) {
  const directory = temporaryDirectory();
  const ports = await freePorts(4);
  const keyFile = join(directory, "key");
  writeFileSync(keyFile, key ?? "");
  const at = (id: number, host = 1) => `127.0.0.${host}:${ports[id - 1]}`;
  const board = async (id: number, host: number, more: Partial<BoardOptions> = {}) => {
    const flags = ["--listen", at(id, host), ...(more.flags ?? ["--machine", TALLY])];
    const flash = join(directory, `${id}.flash`);
    const one = new Board({ id, cluster: 1n, port: 0, flash, ...(key && { datagramKey: keyFile }), ...more, flags });
    await one.start();
    return one;
  };
  const member = async (host: number, more: Partial<BoardMemberOptions> = {}, file = TALLY) => {
    const options = { id: 3, listen: at(3, host), data: join(directory, "3"), electionTimeout: 300 };
    const one = await startBoardMember(await loadMachine(file), { ...options, ...(key && { keyFile }), ...more });
    onTestFinished(() => one.stop());
    return one;
  };
  const [first, second, third] = await Promise.all([board(1, 1, { members: `1=${at(1)}` }), board(2, 1), member(1)]);
  await until(second, `join ${at(1)}`, /^ok/);
  await until(first, `add 3 ${at(3)}`, /^ok/);
  await until(first, "members", /2 voter.*3 voter/);
  expect(await second.ask("propose add 5")).toMatch(/^ok/);
  await until(second, "total", /^value 5/);
  await agree(async () => [await digestOf(first), await digestOf(second), third.digest]);
  await Promise.all([first.kill(), second.kill(), third.stop()]);
  return { at, board, member };
}

describe.skipIf(!boardIsBuilt || process.platform !== "linux")("members that have joined", () => {
  it("refuse their log with any other machine, and keep it", async () => {
    const { board, member } = await installation();
    const others = [{ flags: ["--machine", OTHER] }, { flags: [] }, { flags: [], program: `${BOARD}-counter` }];
    for (const other of others) await expect(board(2, 1, other)).rejects.toThrow("the log is that of another machine");
    await expect(member(1, {}, OTHER)).rejects.toThrow("is that of another machine");
    const [second] = await Promise.all([board(2, 1), member(1)]);
    await until(second, "total", /^value 5/);
  });

  it("take new addresses from their settings, and pass them to a board that joins", async () => {
    const { at, board, member } = await installation();
    const members = [1, 2, 3].map((id) => `${id}=${at(id, 2)}`).join(",");
    const second = await board(2, 2, { members });
    const third = await member(2, { members: { 1: at(1, 2), 2: at(2, 2), 3: at(3, 2) } });
    await until(second, "total", /^value 5/);
    await third.stop();
    await board(1, 2, { members });
    const fourth = await board(4, 2);
    await until(fourth, `join ${at(2, 2)}`, /^ok/);
    await until(fourth, "total", /^value 5/);
    expect(await fourth.ask("members")).not.toContain("127.0.0.1");
  });

  it("find each other at new addresses by themselves, with a key", async () => {
    const { board, member } = await installation("5e".repeat(32));
    const [second, third] = await Promise.all([board(2, 12), member(13)]);
    await until(second, "total", /^value 5/);
    await third.stop();
    const first = await board(1, 11);
    await until(first, "total", /^value 5/);
    expect(first.log).toContain("node 2 is found at another address");
    expect(first.log).not.toContain("forged");
  });
});
