/** One `.wasm` machine on every engine, and in a cluster of boards and a Node member. */

import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { describe, expect, it, onTestFinished } from "vitest";
import { startBoardMember } from "../../host/boards/board-member.js";
import { whyNoBoards } from "../../host/cli/boards/emulated-board.js";
import { NODE_ENGINES } from "../../host/tools/firmware/firmware-rv32.mjs";
import { At } from "../../host/wasm-machine/layout.js";
import { MachineTrapError } from "../../host/wasm-machine/program.js";
import { loadMachine } from "../../host/wasm-machine/wasm-machine.js";
import { Board, boardIsBuilt } from "../support/processes/board.js";
import { eventually, temporaryDirectory } from "../support/processes/harness.js";
import { lockBoardPorts } from "../support/processes/held-port.js";
import { freePorts } from "../support/processes/ports.js";
import { agree, built, type Console, digestOf, until } from "./consoles.js";
import { boardOf } from "./lone-board.js";

const PROBE = built("machines/probe.wasm");
const THERMOSTAT = built("machines/thermostat.wasm");
const CLI = fileURLToPath(new URL("../../dist/host/cli/main.js", import.meta.url));
const TRAPPED = "refused: the machine trapped, and its state is as before";

/** Gives a board that leads each kind of trap and its last good neighbour, and compares every outcome with that on V8. */
async function compareWithV8(board: Console): Promise<void> {
  const { program } = await loadMachine(PROBE);
  const state = program.initialState();
  const end = At.STATE + state.length;
  const outcome = (call: () => Uint8Array, success: string) => {
    try {
      return `${success} ${new TextDecoder().decode(call())}`;
    } catch (error) {
      if (error instanceof MachineTrapError) return TRAPPED;
      throw error;
    }
  };
  const bytes = (text: string) => new TextEncoder().encode(text);
  let longestLoop = 0;
  for (let step = 1 << 16; step > 0; step >>= 1) {
    if (outcome(() => program.query(state, bytes(`loop ${longestLoop + step}`)), "") !== TRAPPED) longestLoop += step;
  }
  const inputs = [
    ...[longestLoop, longestLoop + 1, -1].map((count) => `loop ${count}`),
    ...["trap", "divide 7 2", "divide 1 0", "cell 3", "cell 4", "cell -1", "talk 50", "talk 70", "talk 300"],
    ...[end - 12, end - 11, end + 600, 65_530, -4].map((at) => `load ${at}`),
    ...[end - 2, end - 1, end + 8, -1].map((at) => `store ${at}`),
    ...[`copy 200 ${end - 8} 8`, `copy 200 ${end - 8} 9`, `copy ${end} 0 0`, `copy ${end + 1} 0 0`, "copy 0 0 -1"],
    ...[`fill ${end - 1} 1`, `fill ${end - 1} 2`, "fill 1 -1", ""],
  ];
  await until(board, "status", /"role":"LEADER"/);
  // The board begins with the previous machine in the file.
  await until(
    board,
    "status",
    new RegExp(createHash("sha256").update(program.sha256, "hex").update(state).digest("hex")),
  );
  const seen = new Set<string>();
  for (const input of inputs) {
    const index = JSON.parse(await board.ask("status")).last + 1;
    expect(await board.ask(`local ${input}`), input).toBe(outcome(() => program.query(state, bytes(input)), "value"));
    const response = await board.ask(`propose ${input}`);
    expect(response, input).toBe(outcome(() => program.apply(state, bytes(input), index), `ok ${index}`));
    expect(await digestOf(board), input).toBe(
      createHash("sha256").update(program.sha256, "hex").update(state).digest("hex"),
    );
    seen.add(response.split(" ")[0] ?? "");
  }
  expect([...seen].sort()).toEqual(["ok", "refused:"]);
}

describe.each(NODE_ENGINES)("a machine has the outcomes of V8 on the engine %s", (engine) => {
  const program = built(`posix-${engine}/metalraft-node`);

  it.skipIf(!existsSync(program))("as a process", async () => {
    const [port = 0] = await freePorts(1);
    const flash = join(temporaryDirectory(), "flash");
    const board = new Board({
      id: 1,
      cluster: 1n,
      port,
      flash,
      members: `1=127.0.0.1:${port}`,
      program,
      flags: ["--machine", PROBE],
    });
    await board.start();
    await compareWithV8(board);
  });

  it.skipIf(whyNoBoards(engine) !== undefined)("on the emulated board", async () => {
    const { board } = await boardOf({ interpreter: engine, machine: PROBE, electionTimeout: 1000 });
    await board.start();
    await compareWithV8(board);
    const { stack, stackUsed } = JSON.parse(await board.ask("memory"));
    expect(stackUsed).toBeLessThan(stack * 0.9);
  });
});

describe.skipIf(!boardIsBuilt)("boards and a Node member", () => {
  async function layout() {
    const directory = temporaryDirectory();
    const ports = await freePorts(3);
    const address = (id: number) => `127.0.0.1:${ports[id - 1]}`;
    return {
      address,
      directory,
      async board(id: number, file: string, members?: string, more: readonly string[] = []) {
        const flags = ["--machine", file, ...more];
        const board = new Board({
          id,
          cluster: 1n,
          port: ports[id - 1] ?? 0,
          flash: join(directory, `${id}`),
          flags,
          ...(members && { members }),
        });
        await board.start();
        return board;
      },
      async member(id: number, file: string, more: Partial<Parameters<typeof startBoardMember>[1]> = {}) {
        const options = { id, listen: address(id), data: join(directory, `${id}`), electionTimeout: 300, ...more };
        const member = await startBoardMember(await loadMachine(file), options);
        onTestFinished(() => member.stop());
        return member;
      },
    };
  }

  it("take each other's snapshots, and forward to each other", async () => {
    const { address, board, member } = await layout();
    const one = await board(1, PROBE, `1=${address(1)}`);
    for (let i = 0; i < 300; i++) await until(one, "propose", /^ok/);
    const two = await member(2, PROBE);
    await until(one, `add 2 ${address(2)}`, /^ok/);
    expect(await two.propose("")).toBe("301");
    await expect(two.propose("loop -1")).rejects.toThrow(MachineTrapError);
    await until(one, "members", /2 voter/);
    expect(two.node.status.snapshotIndex).toBeGreaterThan(0);

    await eventually("the transfer", async () => two.node.isLeader || void (await one.ask("transfer 2")));
    expect(await until(one, "propose", /^ok/)).toMatch(/ 302$/);
    expect(await one.ask("propose trap")).toBe(TRAPPED);
    await two.node.snapshot();
    const three = await board(3, PROBE);
    await until(three, `join ${address(1)}`, /^ok/);
    expect(await until(three, "query", /^value/)).toBe("value 303");
    expect(await two.query("")).toBe("303");
    await agree(async () => [two.digest, await digestOf(one), await digestOf(three)]);
  });

  it("refuse the list of three on a Node member that was tried alone", async () => {
    const { address, member } = await layout();
    const alone = await member(1, PROBE, { members: { 1: address(1) } });
    await alone.propose("");
    await alone.node.snapshot();
    await alone.stop();
    const members = { 1: address(1), 2: address(2), 3: address(3) };
    await expect(member(1, PROBE, { members })).rejects.toThrow(
      "whose members are 1, and is started with the members 1, 2, 3",
    );
  });

  it("refuse a board of an earlier bootstrap, also if the Node member led first both times", async () => {
    const { address, board, directory, member } = await layout();
    const members = { 1: address(1), 2: address(2), 3: address(3) };
    const list = Object.entries(members).map((row) => row.join("="));
    const notices: string[] = [];
    const patient = (id: number) => board(id, PROBE, list.join(), ["--election-timeout", "1000"]);
    const start = () => member(1, PROBE, { members, onNotice: ({ message }) => notices.push(message) });
    /** Founds the cluster anew, until the Node member is its first leader. */
    const found = async (): Promise<number> => {
      for (const name of [1, 2, 3]) rmSync(join(directory, `${name}`), { recursive: true, force: true });
      const [one, ...boards] = await Promise.all([start(), patient(2), patient(3)]);
      for (const each of boards) await until(each, "propose", /^ok/);
      await eventually("the identity", () => one.identity !== 0 || undefined);
      for (const each of boards) await until(each, "status", new RegExp(`"identity":${one.identity},`));
      const hasLedFirst = one.node.isLeader && one.node.status.term === 1;
      await Promise.all([...boards.map((each) => each.kill()), one.node.stop()]);
      return hasLedFirst ? one.identity : found();
    };
    const first = await found();
    renameSync(join(directory, "2"), join(directory, "earlier"));
    // One in 32,767 foundings draws the same identity.
    while ((await found()) === first);
    renameSync(join(directory, "earlier"), join(directory, "2"));
    const [one, stranger, three] = await Promise.all([start(), patient(2), patient(3)]);
    await until(three, "propose", /^ok/);
    await eventually("the refusal", () => stranger.log.includes("is refused: it was created apart") || undefined);
    await eventually("the notice", () =>
      notices.find((text) => text.includes("node 2 is refused: it was created apart")),
    );
    expect(await stranger.status()).toMatchObject({ leader: 0, identity: first });

    await one.stop();
    for (const name of ["identity.json", "identity.json.copy"]) writeFileSync(join(directory, "1", name), "?");
    await expect(start()).rejects.toThrow("identity.json is damaged: delete it");
    rmSync(join(directory, "1", "identity.json"));
    await stranger.kill();
    const again = await start();
    await eventually("the identity", () => again.identity === one.identity || undefined);
  });

  it("refuse each other if their files differ, and a board refuses another machine's log", async () => {
    const { address, board, member } = await layout();
    const one = await board(1, THERMOSTAT, `1=${address(1)}`);
    const notices: string[] = [];
    const two = await member(2, PROBE, { onNotice: ({ message }) => notices.push(message) });
    await until(one, `learner 2 ${address(2)}`, /^ok/);
    await eventually(
      "the refusals",
      () => (one.log.includes("node 2 is refused: it runs another machine") && notices.length > 0) || undefined,
    );
    expect(notices[0]).toContain("node 1 is refused: it runs another machine");
    expect(two.node.status.lastIndex).toBe(0);
    await one.kill();
    await expect(board(1, PROBE)).rejects.toThrow("it is that of another machine");
    await expect(board(3, CLI)).rejects.toThrow("the file is not from `metalraft machine build`");
  });
});

it.skipIf(whyNoBoards() !== undefined)("metalraft boards runs the thermostat on three boards and in Node", async () => {
  await lockBoardPorts();
  const child = spawn(process.execPath, [
    CLI,
    "boards",
    "--machine",
    THERMOSTAT,
    "--data",
    join(temporaryDirectory(), "my boards"),
  ]);
  const ended = new Promise((resolve) => child.once("close", resolve));
  onTestFinished(async () => {
    child.kill("SIGTERM");
    await ended;
  });
  child.stderr.resume();
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const next = async (): Promise<string> => (await lines.next()).value ?? Promise.reject(new Error("it has ended"));
  while (!(await next()).startsWith("Ctrl-C"));
  const type = (line: string) => {
    child.stdin.write(`${line}\n`);
    return next();
  };
  const member = (id: number): Console => ({ ask: async (line) => (await type(`${id} ${line}`)).slice(3) });
  const turnAt = async (ids: readonly number[], base: number) => {
    for (const id of ids) {
      await until(member(id), `propose set ${base + id}.5`, /^ok .*set \d+\.5/);
      for (const other of ids)
        expect(await until(member(other), "query", /^value/)).toMatch(`value set ${base + id}.5,`);
    }
  };
  const all = [1, 2, 3, 4];
  await turnAt(all, 20);
  const { leader } = JSON.parse(await until(member(4), "status", /"leader":[123]/));
  expect(await type(`off ${leader}`)).toBe(`board ${leader} is off`);
  const others = all.filter((id) => id !== leader);
  for (const id of others) expect(await until(member(id), "query", /^value/)).toMatch("value set 24.5,");
  await turnAt(others, 10);
  expect(await type(`on ${leader}`)).toBe(`board ${leader} is on`);
  await agree(async () => {
    const digests: string[] = [];
    for (const id of all) digests.push(await digestOf(member(id)));
    return digests;
  });
});
