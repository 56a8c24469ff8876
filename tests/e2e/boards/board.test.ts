/** A firmware node as a process: its handling of wrong flags, flash and datagrams. */

import { spawnSync } from "node:child_process";
import { randomFillSync } from "node:crypto";
import { createSocket } from "node:dgram";
import { readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { encodeDatagram } from "../../../host/transport/udp/udp-frame.js";
import { BOARD, Board, type BoardOptions, boardIsBuilt } from "../../support/processes/board.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";

const HOST = "127.0.0.1";

/** Options of a cluster of one. */
async function alone(flash: string, id = 1): Promise<BoardOptions> {
  const [port = 0] = await freePorts(1);
  return { id, cluster: 5n, port, flash, members: `${id}=${HOST}:${port}` };
}

/** A started cluster of one that leads. */
async function leading(options: BoardOptions): Promise<Board> {
  const board = new Board(options);
  await board.start();
  while ((await board.status())?.role !== "LEADER") await new Promise((resolve) => setTimeout(resolve, 20));
  return board;
}

/** Runs to its end, without input. */
function run(...args: string[]): { status: number | null; text: string } {
  const { status, stderr, stdout } = spawnSync(BOARD, args, { input: "", encoding: "utf8" });
  return { status, text: stdout + stderr };
}

function argumentsOf({ cluster, flash, id, port }: BoardOptions): string[] {
  return ["--id", `${id}`, "--cluster", `${cluster}`, "--listen", `${HOST}:${port}`, "--flash", flash];
}

describe.skipIf(!boardIsBuilt)("a firmware node", () => {
  it("says what is wrong with its flags", () => {
    expect(run("--help")).toEqual({ status: 0, text: expect.stringContaining("usage: metalraft-node") });
    expect(run("--help").text).toMatch(/--format .*\n.*acknowledged can be lost/);
    expect(run()).toEqual({ status: 2, text: expect.stringContaining("--flash are needed") });
    expect(run("--id", "0")).toEqual({ status: 2, text: expect.stringContaining('--id is "0", and must be from 1') });
    expect(run("--cluster", "demo")).toEqual({
      status: 2,
      text: expect.stringMatching(/--cluster is "demo", .* take the "cluster" of its log/),
    });
    expect(run("--colour", "red")).toEqual({ status: 2, text: expect.stringContaining('unknown option "--colour"') });
    expect(run("--members", "1=a:1,x")).toEqual({ status: 2, text: expect.stringContaining('--members is "x"') });
    expect(run("--id")).toEqual({ status: 2, text: expect.stringContaining("followed by a value") });
    expect(run("-h").status).toBe(0);
    expect(run("extra")).toEqual({ status: 2, text: expect.stringContaining('unknown option "extra"') });
    expect(run("--members", "1=a:1,1=b:1").text).toContain('--members has "1=b:1": its id is there twice');
    expect(run("--members", "1=a").text).toContain('--members has "1=a": its address must be HOST:PORT');
    const started = ["--id", "1", "--cluster", "0x5", "--flash", join(temporaryDirectory(), "flash"), "--listen"];
    expect(run(...started, `${HOST}:0`).status).toBe(0);
    for (const address of ["0.0.0.0:70000", "127.example:70000"]) {
      const hint = expect.stringContaining("give --datagram-key, or --unsealed-too");
      expect(run(...started, address)).toEqual({ status: 2, text: hint });
    }
    expect(run(...started, "0.0.0.0:70000", "--unsealed-too").text).toContain("cannot listen");
    expect(run(...started, `${HOST}:70000`)).toEqual({
      status: 1,
      text: expect.stringContaining(`cannot listen on ${HOST}:70000: a port is a number up to 65535`),
    });
    const fits = `1=${"x".repeat(62)}:1`;
    expect(run("--members", fits).text).toContain("--flash are needed");
    expect(run("--members", `1=x${fits.slice(2)}`)).toEqual({
      status: 2,
      text: expect.stringMatching(/--members has "1=x+:1": its address is longer than METALRAFT_BOARD_ADDRESS/),
    });
    const many = [1, 2, 3, 4, 5, 6, 7, 8].map((id) => `${id}${fits.slice(1)}`);
    expect(run("--members", many.slice(0, 5).join()).text).toContain("--flash are needed");
    expect(run("--members", many.slice(0, 6).join()).text).toMatch(/more than all members|no room for so many/);
    expect(run("--members", many.join()).text).toContain("more than all members with the longest addresses take");
  });

  it("says for how many members it is built", async () => {
    const [port = 0] = await freePorts(1);
    const flash = join(temporaryDirectory(), "flash");
    const members = [1, 2, 3, 4, 5, 6].map((id) => `${id}=${HOST}:${port + id - 1}`);
    const args = argumentsOf({ id: 1, cluster: 5n, port, flash });
    expect(run(...args, "--members", members.join())).toEqual({
      status: 1,
      text: expect.stringContaining("(METALRAFT_BOARD_NODES): 6, and this board is built for 5"),
    });
    expect(run(...args, "--members", members.slice(0, 5).join()).status).toBe(0);
  });

  it("starts only from flash that is its own, and from any once that is formatted", async () => {
    const flash = join(temporaryDirectory(), "flash");
    const options = await alone(flash);
    writeFileSync(flash, randomFillSync(new Uint8Array(64 * 4096)));
    const refused = run(...argumentsOf(options));
    expect(refused).toEqual({ status: 1, text: expect.stringContaining("something that is no log: format it") });
    expect(run(...argumentsOf(options), "--format").status).toBe(0);

    const board = await leading(options);
    expect(await board.ask(`add 2 ${"x".repeat(63)}:1`)).toContain("with more METALRAFT_BOARD_ADDRESS");
    expect(await board.ask("put a 1")).toMatch(/^ok \d+$/);
    expect(run(...argumentsOf(options))).toEqual({
      status: 1,
      text: expect.stringContaining("another process has it"),
    });
    await board.kill();
    const other = run(...argumentsOf({ ...options, id: 2 }));
    expect(other).toEqual({ status: 1, text: expect.stringContaining("the log of another node or cluster") });

    // As by a copy that did not come to its end: older votes must not be taken for the newest.
    const whole = readFileSync(flash);
    truncateSync(flash, 3 * 4096);
    expect(run(...argumentsOf(options))).toEqual({ status: 1, text: expect.stringContaining("the file has been cut") });
    writeFileSync(flash, whole);
    const again = await leading(options);
    expect(await again.ask("get a")).toMatch(/^value \d+ 1$/);
  });

  it("tells damage, and does not start from it", async () => {
    const flash = join(temporaryDirectory(), "flash");
    const options = await alone(flash);
    const board = await leading(options);
    for (let i = 0; i < 5; i++) await board.ask(`put key${i} value`);
    await board.kill();
    const bytes = readFileSync(flash);
    const at = bytes.indexOf("key1");
    expect(at).toBeGreaterThan(0);
    bytes[at] = 0;
    writeFileSync(flash, bytes);
    expect(run(...argumentsOf(options))).toEqual({ status: 1, text: expect.stringContaining("durable is damaged") });
  });

  it("serves through a flood of strange datagrams, and tells of it now and then", async () => {
    const options = await alone(join(temporaryDirectory(), "flash"));
    const board = await leading(options);
    const socket = createSocket("udp4");
    onTestFinished(() => new Promise((resolve) => socket.close(() => resolve())));
    const strange = [
      new Uint8Array(0),
      new TextEncoder().encode("GET / HTTP/1.1"),
      encodeDatagram(new Uint8Array(40)),
      encodeDatagram(new Uint8Array(2000)),
      encodeDatagram(new Uint8Array(60)).subarray(0, 50),
    ];
    for (let round = 0; round < 40; round++) {
      for (const bytes of strange) for (let i = 0; i < 10; i++) socket.send(bytes, options.port, HOST);
      expect(await board.ask(`put k${round % 8} ${round}`)).toMatch(/^ok \d+$/);
    }
    const told = board.log.match(/datagrams dropped/g)?.length ?? 0;
    // Of 2,000: one line, and one more for every ten seconds that this takes.
    expect(told).toBeGreaterThan(0);
    expect(told).toBeLessThan(20);
  });

  it("keeps the members that it began with: others given later make no other cluster", async () => {
    const [first = 0, second = 0] = await freePorts(2);
    const directory = temporaryDirectory();
    const members = `1=${HOST}:${first},2=${HOST}:${second}`;
    const one = { id: 1, cluster: 5n, port: first, flash: join(directory, "1") };
    const two = { id: 2, cluster: 5n, port: second, flash: join(directory, "2") };
    const asked = async (options: BoardOptions) => {
      const board = new Board(options);
      await board.start();
      return { board, members: await board.ask("members") };
    };
    // A typo is mended as long as nobody has voted.
    const typo = await asked({ ...one, members: `1=${HOST}:${first},3=${HOST}:${second}` });
    await typo.board.kill();

    const boards = await Promise.all([asked({ ...one, members }), asked({ ...two, members })]);
    const voters = `1 voter ${HOST}:${first}, 2 voter ${HOST}:${second}`;
    expect(boards.map((board) => board.members)).toEqual([voters, voters]);
    while ((await boards[0]?.board.status())?.commit === 0) await new Promise((resolve) => setTimeout(resolve, 20));
    await Promise.all(boards.map(({ board }) => board.kill()));

    const alone = await asked({ ...one, members: `1=${HOST}:${first}` });
    expect(alone.members).toBe(voters);
    expect(alone.board.log).toContain("which changes nothing: use add and remove on the leader");
    await alone.board.kill();
    const without = await asked(one);
    expect(without.members).toBe(voters);
    await without.board.kill();
    const moved = await asked({ ...one, members: members.replace(`${second}`, "7") });
    expect(moved.members).toBe(`1 voter ${HOST}:${first}, 2 voter ${HOST}:7`);
  });

  it("changes no member whose id or address was not what was typed", async () => {
    const options = await alone(join(temporaryDirectory(), "flash"));
    const board = await leading(options);
    const id = "refused: an id is a number from 1 to 4294967295";
    const address = "refused: an address is HOST:PORT, that of a server HOST:PORT,http=HOST:PORT";
    expect(await board.ask(`learner 2 ${HOST}:9,http=${HOST}:10 `)).toBe("ok");
    for (const [line, response] of [
      ["remove 4294967298", id],
      ["remove 2x", id],
      ["remove 2 1", id],
      ["remove", id],
      ["transfer 2x", id],
      ["add x 127.0.0.1:9", id],
      ["add 0 127.0.0.1:9", id],
      ["add 3", address],
      ["add 3 127.0.0.1", address],
      ["add 3 127.0.0.1:65536", address],
      ["add 3 127.0.0.1:9 4", address],
      ["add 3 127.0.0.1:9,board", address],
    ] as const) {
      expect(await board.ask(line), line).toBe(response);
    }
    expect(await board.ask("members")).toBe(`1 voter ${HOST}:${options.port}, 2 learner ${HOST}:9,http=${HOST}:10`);
    expect(await board.ask(`learner 2 ${HOST}:9`)).toBe(
      "refused: the member is there already, or there is no room for more than 5",
    );
    expect(await board.ask("remove 2")).toBe("ok");
    await eventually("the change", async () => ((await board.ask("members")).includes("2 learner") ? undefined : true));
    expect(await board.ask("remove 1")).toBe("refused: no voter would be left");
  });

  it("shows a value whole, whatever a line can set", async () => {
    const board = await leading(await alone(join(temporaryDirectory(), "flash")));
    const value = "v".repeat(500);
    expect(await board.ask(`put v ${value}`)).toMatch(/^ok/);
    expect(await board.ask("get v")).toMatch(new RegExp(`^value \\d+ ${value}$`));
    expect(await board.ask("put c a\u001b[2Jb\tc")).toMatch(/^ok/);
    expect(await board.ask("get c")).toMatch(/^value \d+ a\\x1b\[2Jb\tc$/);
    const key = "k".repeat(100);
    expect(await board.ask(`put ${key} 1`)).toMatch(/^ok/);
    expect(await board.ask(`get ${key}`)).toBe("refused: get takes keys of at most 63 bytes: local takes longer ones");
    expect(await board.ask(`local ${key}`)).toMatch(/^value \d+ 1$/);
  });

  it("refuses what does not fit, and goes on", async () => {
    const board = await leading(await alone(join(temporaryDirectory(), "flash")));
    const value = "v".repeat(400);
    const responses: string[] = [];
    for (let i = 0; i < 12; i++) responses.push(await board.ask(`put k${i} ${value}`));
    expect(responses.at(-1)).toBe("refused: the store is full");
    expect(await board.ask("delete k0")).toMatch(/^ok/);
    expect(await board.ask(`put k12 ${value}`)).toMatch(/^ok/);
    expect(await board.ask("get k0")).toBe("none");
  });
});
