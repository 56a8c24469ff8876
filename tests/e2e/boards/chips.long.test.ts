/**
 * A cluster of whole emulated boards: the firmware on rv32imc, its log on NOR flash, its datagrams through lwIP and a network
 * card. A server joins it and shows it over HTTP, where clients write all the time.
 */

import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { whyNoBoards } from "../../../host/cli/boards/emulated-board.js";
import { boardIsBuilt } from "../../support/processes/board.js";
import { ServeCluster } from "../../support/processes/cluster.js";
import { CliProcess, eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { lockBoardPorts } from "../../support/processes/held-port.js";
import { HOST } from "../../support/processes/http-client.js";
import { Kept } from "../../support/processes/kept.js";
import { freePort } from "../../support/processes/ports.js";
import { Registers } from "../../support/processes/registers.js";
import { commands } from "../guide/snippets.js";

/** A bound on hanging, in ms. */
const TIMEOUT_MS = 600_000;
const CLIENTS = 3;
/** Writes of the clients between two things that happen. */
const SOME = 15;

const canRun = whyNoBoards() === undefined;

it.skipIf(!canRun)(
  "three boards keep what was acknowledged when each loses its power, and one its flash",
  async () => {
    const cluster = await ServeCluster.mixed("chip", "chip", "chip", "server", "chip");
    const kept = new Kept(cluster);
    await Promise.all([1, 2, 3].map((id) => cluster.start(id, { first: [1, 2, 3] })));
    await cluster.onConsole([1, 2, 3], "put from-the-boards kept");
    await cluster.start(4);
    await cluster.onConsole([1, 2, 3], `learner 4 ${cluster.address(4)}`);
    await kept.write("from-the-boards", "kept");
    const load = new Registers(cluster, CLIENTS);

    for (const victim of [1, 2, 3]) {
      await load.progress(SOME);
      await cluster.kill(victim);
      await kept.write(`without-${victim}`, "yes");
      await cluster.start(victim);
      await cluster.settled([victim]);
    }
    // Their logs fill, and they put what was applied into snapshots.
    await eventually("snapshots of all boards", async () => {
      const statuses = await Promise.all([1, 2, 3].map((id) => cluster.board(id).status()));
      return statuses.every((status) => status !== undefined && status.snapshot > 0) ? true : undefined;
    });

    // A board whose flash is lost does not come back under its id.
    await cluster.kill(3);
    await cluster.start(5);
    await cluster.done("replace", "3", cluster.member(5));
    await load.finish();
    await kept.expectOn([1, 2, 4, 5]);
    expect(await cluster.board(5).status()).toMatchObject({ installs: 1 });
  },
  TIMEOUT_MS,
);

// Without a PATH, there is no QEMU. The second start has one, and must keep the kind of the first.
it.for([
  { kind: "emulated", env: {}, isBuilt: canRun },
  { kind: "as processes", env: { PATH: "" }, isBuilt: boardIsBuilt },
])(
  "metalraft boards, $kind, shows them over HTTP, takes what is typed, and goes on from their flash, with one key",
  { timeout: TIMEOUT_MS },
  async ({ env, isBuilt, kind }, { skip }) => {
    skip(!isBuilt, "the firmware is not built");
    await lockBoardPorts();
    const http = await freePort();
    const url = `http://${HOST}:${http}/v1/kv/greeting`;
    const args = ["boards", "--data", temporaryDirectory(), "--http-port", String(http)];
    const datagramKey = join(temporaryDirectory(), "datagrams.key");
    writeFileSync(datagramKey, randomBytes(32).toString("hex"));
    const start = async (more: string[] = [], variables = {}) => {
      const command = new CliProcess([...args, ...more], { input: true, env: variables });
      await eventually("the boards", () => (command.stdout.includes("Ctrl-C") ? true : undefined));
      expect(command.stdout).toContain(kind);
      return command;
    };
    const stop = async (command: CliProcess) => {
      command.kill("SIGINT");
      expect(await command.ended).toEqual({ code: 0, signal: null });
    };
    const says = (command: CliProcess, wanted: RegExp) =>
      eventually(String(wanted), () => wanted.exec(command.stdout)?.[1] ?? undefined);

    const command = await start(["--datagram-key", datagramKey], env);
    const leader = await says(command, /board (\d) .* leads/);
    for (const line of commands("README", "-- boards").flatMap(({ shown }) => shown)) {
      if (/^\d:/.test(line)) await says(command, new RegExp(`(${line.replace(/ \d+/, " \\d+")})`));
      else command.type(line);
    }
    expect((await fetch(url, { method: "PUT", body: "hello" })).status).toBe(200);
    const board = await fetch(`http://${HOST}:${http}/v1/boards/${leader}`);
    expect(await board.json()).toMatchObject({ id: Number(leader), role: "LEADER" });
    command.type(`${leader} get greeting`);
    await says(command, /\d: (value \d+ hello)/);
    command.type(`off ${leader}`);
    await says(command, /(board \d is off)/);
    // Two of three go on.
    await eventually("another leader", async () => {
      const reply = await fetch(url, { method: "PUT", body: "still here" });
      return reply.status === 200 ? true : undefined;
    });
    command.type("new");
    expect(await says(command, /Type: (\d+ add .*)/)).toMatch(/^\d add 5 127\.0\.0\.1:\d+$/);
    command.type("nonsense");
    await says(command, /("nonsense" is not a command)/);
    command.type("9 status");
    await says(command, /there is no board (9)/);
    await stop(command);

    const again = await start();
    expect(again.stdout).toContain(`encrypted with the key in ${datagramKey}`);
    expect(await (await fetch(url)).text()).toBe("still here");
    await stop(again);
  },
);
