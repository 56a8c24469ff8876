/** Boards as processes: admission to a cluster, joining, and a machine in C. */

import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { crc32c } from "../../host/base/crc32c.js";
import { BOARD, Board, type BoardOptions, boardIsBuilt } from "../support/processes/board.js";
import { ServeCluster } from "../support/processes/cluster.js";
import { eventually, temporaryDirectory } from "../support/processes/harness.js";
import { freePorts } from "../support/processes/ports.js";

const COUNTER = join(dirname(BOARD), "metalraft-node-counter");

/** The options of boards 1 to `count`, without members, and a list of some of them as members. */
async function layout(count: number) {
  const directory = temporaryDirectory();
  const ports = await freePorts(count);
  const address = (id: number) => `127.0.0.1:${ports[id - 1]}`;
  return {
    address,
    members: (...ids: number[]) => ids.map((id) => `${id}=${address(id)}`).join(),
    options: (id: number) => ({ id, cluster: 1n, port: ports[id - 1] ?? 0, flash: join(directory, `${id}`) }),
  };
}

async function started(options: BoardOptions): Promise<Board> {
  const board = new Board(options);
  await board.start();
  return board;
}

/** Types a line until its response matches. */
function until(board: Pick<Board, "ask">, line: string, wanted: RegExp): Promise<string> {
  return eventually(line, async () => {
    const response = await board.ask(line);
    return wanted.test(response) ? response : undefined;
  });
}

function logs(board: Board, text: string): Promise<boolean> {
  return eventually(text, () => board.log.includes(text) || undefined);
}

/** Makes a flash look as older firmware leaves it: the last word of each sector's header is 0 (firmware/flash/flash_format.c). */
function removeOrigin(file: string): void {
  const flash = readFileSync(file);
  for (let sector = 0; sector < flash.length; sector += 4096) {
    const header = flash.subarray(sector + 16, sector + 128);
    if (header.toString("latin1", 4, 8) !== "MRFS") continue;
    header.writeUInt32LE(0, 108);
    header.writeUInt32LE(crc32c(header.subarray(4)), 0);
  }
  writeFileSync(file, flash);
}

describe.skipIf(!boardIsBuilt)("boards", () => {
  it.each([1, 300])(
    "refuse one that was tried alone for %i writes, and it acknowledges nothing more",
    async (writes) => {
      const { members, options } = await layout(3);
      const tried = await started({ ...options(1), members: members(1) });
      for (let i = 0; i < writes; i++) await until(tried, "put mode test", /^ok/);
      await tried.kill();
      const start = (id: number) => started({ ...options(id), members: members(1, 2, 3) });
      const [one, two, three] = await Promise.all([start(1), start(2), start(3)]);
      await logs(two, "this node waits for node 1");
      expect(await one.ask("put mode off")).toMatch(/^refused: this node was created with other members/);
      expect(await one.ask("get mode")).toMatch(/^refused/);
      await logs(one, "is refused: it was created with other members");
      await logs(two, "node 1 is refused: it was created with other members");
      await one.kill();
      rmSync(options(1).flash);
      await start(1);
      await until(two, "put mode heat", /^ok/);
      expect(await until(three, "get mode", /^value/)).toMatch(/ heat$/);
    },
  );

  it("do not lead on a log that older firmware wrote alone, if their settings name others", async () => {
    const { address, members, options } = await layout(3);
    const tried = await started({ ...options(1), members: members(1) });
    for (let i = 0; i < 300; i++) await until(tried, "put mode test", /^ok/);
    await tried.kill();
    removeOrigin(options(1).flash);
    const one = await started({ ...options(1), members: members(1, 2, 3) });
    const hint = "to keep its data, name only those that `members` shows; otherwise erase its log";
    expect(await one.ask("put mode off")).toMatch(
      new RegExp(`^refused: this node was created with other members.*${hint}$`),
    );
    await logs(one, `${hint}. Until then it does not lead`);
    expect(await one.ask("members")).toBe(`1 voter ${address(1)}`);
    await one.kill();
    expect(await until(await started({ ...options(1), members: members(1) }), "get mode", /^value/)).toMatch(/ test$/);
  });

  it("say why they do not found their cluster again beside one that has its log", async () => {
    const { members, options } = await layout(2);
    const start = (id: number) => started({ ...options(id), members: members(1, 2) });
    const [one, two] = await Promise.all([start(1), start(2)]);
    await until(two, "put mode test", /^ok/);
    await Promise.all([one.kill(), two.kill()]);
    rmSync(options(1).flash);
    await started({ ...options(2), members: members(1, 2), flags: ["--election-timeout", "100000"] });
    await logs(await start(1), "this node's log is empty, and another member's is that of an existing cluster");
  });

  it("refuse one of another cluster that has the same ids", async () => {
    const [first, second] = [await layout(2), await layout(2)];
    const pair = ({ members, options }: typeof first) => {
      const start = (id: number) => started({ ...options(id), members: members(1, 2) });
      return Promise.all([start(1), start(2)]);
    };
    const [[a1, a2], [b1, b2]] = [await pair(first), await pair(second)];
    await until(a1, "put cluster a", /^ok/);
    await until(b1, "put cluster b", /^ok/);
    await Promise.all([a2.kill(), b2.kill()]);
    const moved = await started({ ...second.options(2), flash: first.options(2).flash, members: second.members(1, 2) });
    await logs(moved, "node 1 is refused");
    await logs(b1, "node 2 is refused");
  });

  it("refuse one of an earlier bootstrap with the same members", async () => {
    const { members, options } = await layout(3);
    const start = (id: number) => started({ ...options(id), members: members(1, 2, 3) });
    const [old, ...others] = await Promise.all([start(1), start(2), start(3)]);
    await until(old, "put mode test", /^ok/);
    await until(old, "local mode", /^value/);
    await Promise.all([old, ...others].map((board) => board.kill()));
    for (const id of [2, 3]) rmSync(options(id).flash);
    const blank = started({ ...options(1), flash: `${options(1).flash}.new`, members: members(1, 2, 3) });
    const [two] = await Promise.all([start(2), start(3), blank]);
    await until(two, "put mode heat", /^ok/);
    await (await blank).kill();
    await old.start();
    await logs(old, "is refused: it was created apart from this node");
    await logs(two, "node 1 is refused: it was created apart from this node");
    expect(await old.ask("get mode")).toMatch(/^refused/);
    expect(await until(two, "get mode", /^value/)).toMatch(/ heat$/);
  });

  it("take a list of members that has followed their changes", async () => {
    const { address, members, options } = await layout(3);
    const one = await started({ ...options(1), members: members(1) });
    for (const id of [2, 3]) {
      await until(await started(options(id)), `join ${address(1)}`, /^ok/);
      await until(one, "members", new RegExp(`${id} voter`));
    }
    await one.kill();
    await until(await started({ ...options(1), members: members(1, 2, 3) }), "put a b", /^ok/);
  });

  it("pass their origin on to one that joins, which then refuses another cluster", async () => {
    const { address, members, options } = await layout(3);
    const one = await started({ ...options(1), members: members(1) });
    const other = await started({ ...options(3), members: members(3) });
    const two = await started(options(2));
    await until(one, `learner 2 ${address(2)}`, /^ok/);
    await until(two, "put a b", /^ok/);
    expect(await two.ask(`join ${address(3)}`)).toMatch(/^refused: this node has members already/);
    await two.kill();
    await two.start();
    await until(other, `learner 2 ${address(2)}`, /^ok/);
    await logs(two, "node 3 is refused");
  });

  it("let nobody join under a voter's id, or with another machine", async () => {
    const { address, members, options } = await layout(3);
    const one = await started({ ...options(1), members: members(1) });
    const twin = await started({ ...options(2), id: 1 });
    expect(await twin.ask(`join ${address(1)}`)).toMatch(/^refused: the member is there already/);
    const counter = await started({ ...options(3), program: COUNTER });
    expect(await counter.ask(`join ${address(1)}`)).toBe("refused: the cluster runs another machine");
    await logs(one, 'node 3 is refused: it runs another machine than this node\'s, "kv"');
    expect(await one.ask("members")).toBe(`1 voter ${address(1)}`);
  });

  it("forward to a server that leads, and join through it", async () => {
    const cluster = await ServeCluster.mixed("server", "board");
    await cluster.start(1, { first: [1] });
    await cluster.leader([1]);
    await cluster.start(2);
    const board = cluster.board(2);
    await until(board, `join ${cluster.address(1).split(",")[0]}`, /^ok/);
    await until(board, "put greeting hello", /^ok \d+$/);
    expect(await cluster.leader([1, 2])).toBe(1);
    expect(await cluster.local(1, "greeting")).toBe("hello");
    expect(await board.ask("delete nothing")).toMatch(/^ok \d+$/);
    const responses: string[] = [];
    for (let i = 0; i < 11; i++) responses.push(await board.ask(`put key${i} ${"x".repeat(400)}`));
    expect(responses.at(-1)).toBe("refused: the store is full");
  });

  it("run a machine in C, and return its result on the board that was asked", async () => {
    const { members, options } = await layout(3);
    const boards = await Promise.all(
      [1, 2, 3].map((id) => started({ ...options(id), members: members(1, 2, 3), program: COUNTER })),
    );
    for (const board of boards) {
      const [, count] = / (\d+)$/.exec(await until(board, "propose up", /^ok \d+ \d+$/)) ?? [];
      for (const reader of boards) expect(await until(reader, "query", /^value/)).toBe(`value ${count}`);
      expect(await until(board, "propose down", /^refused: the machine/)).toBe(
        "refused: the machine returned an error",
      );
    }
  });
});
