/** The life of firmware/examples/irrigation.ts on three emulated boards, each with another engine where that is built, and a Node member. */

import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { startBoardMember } from "../../host/boards/board-member.js";
import { EmulatedBoard, whyNoBoards } from "../../host/cli/boards/emulated-board.js";
import { ENGINES } from "../../host/tools/firmware/firmware-rv32.mjs";
import { loadMachine, type TypedMachine } from "../../host/wasm-machine/wasm-machine.js";
import { eventually, temporaryDirectory } from "../support/processes/harness.js";
import { freePorts } from "../support/processes/ports.js";
import { agree, built, digestOf, until } from "./consoles.js";

type Irrigation = TypedMachine<
  {
    open: (input: { zone: number; seconds: number }) => void;
    water: (input: { zone: number; amount: number }) => number;
  },
  { valve: (input: { zone: number }) => { isOpen: boolean; closesAt: bigint; litres: number }; total: () => number }
>;

const BOARDS = [1, 2, 3];
/** In ms. A call waits five times as long, which is room for a split vote. */
const ELECTION_TIMEOUT = 2000;
const OPEN_SECONDS = 10;
const REPORTS = 12;

async function cluster() {
  const directory = temporaryDirectory();
  const ports = await freePorts(4);
  const address = (id: number) => `127.0.0.1:${ports[id - 1]}`;
  const engines = ENGINES.filter((engine) => whyNoBoards(engine) === undefined);
  const boards = new Map<number, EmulatedBoard>();
  return {
    address,
    board: (id: number) => boards.get(id) as EmulatedBoard,
    async flash(id: number, name: string) {
      await boards.get(id)?.kill();
      const board = new EmulatedBoard({
        id,
        cluster: 1n,
        port: ports[id - 1] ?? 0,
        flash: join(directory, `${id}`),
        members: BOARDS.map((each) => `${each}=${address(each)}`).join(),
        interpreter: engines[id % engines.length] ?? "fast",
        electionTimeout: ELECTION_TIMEOUT,
        machine: built(`machines/${name}.wasm`),
      });
      onTestFinished(() => board.kill());
      boards.set(id, board);
      await board.start();
    },
    async startMember(name: string) {
      const options = { id: 4, listen: address(4), data: join(directory, "4"), electionTimeout: ELECTION_TIMEOUT };
      const member = await startBoardMember(await loadMachine<Irrigation>(built(`machines/${name}.wasm`)), options);
      onTestFinished(() => member.stop());
      return member;
    },
  };
}

it.skipIf(whyNoBoards() !== undefined)(
  "closes a valve without its leader, counts each litre once, and is upgraded board by board",
  { timeout: 300_000 },
  async () => {
    const { address, board, flash, startMember } = await cluster();
    await Promise.all(BOARDS.map((id) => flash(id, "irrigation")));
    let member = await startMember("irrigation");
    const { leader } = JSON.parse(await until(board(1), "status", /"leader":[123]/));
    await until(board(leader), `learner 4 ${address(4)}`, /^ok/);
    expect(await board(1).ask("water 8 1")).toBe("refused: no such zone");

    await member.commands.open({ zone: 0, seconds: OPEN_SECONDS });
    const { closesAt } = await member.queries.valve({ zone: 0 });
    // Each member reports for the zone of its id. The leader loses its power while their commands are in flight.
    const reporters = BOARDS.filter((id) => id !== leader).map(async (id) => {
      for (let count = 1; count <= REPORTS; count++)
        expect(await board(id).ask(`water ${id} 2.5`)).toMatch(new RegExp(`^ok \\d+ ${count * 2.5}$`));
    });
    const litres = Array.from({ length: REPORTS }, () => member.commands.water({ zone: 4, amount: 2.5 }));
    await litres[2];
    await board(leader).kill();
    await Promise.all(reporters);
    expect(await Promise.all(litres)).toEqual(litres.map((_, at) => (at + 1) * 2.5));

    // A valve that opens for no time shows the cluster's clock. The test by seeds checks the timer to a heartbeat, on a virtual one.
    await eventually("the closing", async () => !(await member.queries.valve({ zone: 0 })).isOpen || undefined);
    await member.commands.open({ zone: 7, seconds: 0 });
    const late = Number((await member.queries.valve({ zone: 7 })).closesAt - closesAt);
    expect(late).toBeGreaterThanOrEqual(0);
    expect(late).toBeLessThan(OPEN_SECONDS * 1000);

    await member.stop();
    member = await startMember("irrigation-2");
    for (const id of [leader, ...BOARDS.filter((each) => each !== leader)]) {
      await expect(member.queries.total()).rejects.toThrow("has no such call");
      await flash(id, "irrigation-2");
      expect(await board(id).ask("water 5 1")).toMatch(/^ok/);
    }
    const total = 3 * REPORTS * 2.5 + BOARDS.length;
    for (const id of BOARDS) expect(await until(board(id), "total", /^value/)).toBe(`value ${total}`);
    expect([await member.queries.total(), member.version]).toEqual([total, 2]);
    await agree(async () => [member.digest, ...(await Promise.all(BOARDS.map((id) => digestOf(board(id)))))]);
  },
);
