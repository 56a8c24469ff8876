/** Whole boards on the fakes of ESP-IDF restart their Wi-Fi driver. limits.test.ts runs the rule for a virtual day. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { buildMachine } from "../../../host/wasm-machine/compile.js";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { buildOnFakes, FakeBoard } from "./fake-board.js";
import { rootOf } from "./project.js";

const LAMP = `let lit = true;
export function toggle(): void { lit = !lit; }
/** @query */
export function isLit(): bool { return lit; }`;

let directory = "";

/** Starts boards whose pin 4 is on while they have a leader. */
async function startCluster(size: number, hardware = {}): Promise<FakeBoard[]> {
  const [flash, ports] = [temporaryDirectory(), await freePorts(size)];
  const members = ports.map((port, at) => `${at + 1}=127.0.0.1:${port}`).join();
  const blank = (at: number) =>
    new FakeBoard({ ...hardware, FAKE_FLASH: join(flash, `${at}`) }, join(directory, "build/example"));
  const boards = await Promise.all(ports.map((port, at) => blank(at).setUp({ id: at + 1, port, members })));
  for (const board of boards) {
    expect(await board.type("output 4 isLit")).toBe("ok");
    await board.until("!pin 4", /^1 /);
  }
  return boards;
}

describe.skipIf(rootOf("WAMR") === undefined)("a restart of Wi-Fi", { timeout: 120_000 }, () => {
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "metalraft-wifi-"));
    writeFileSync(join(directory, "lamp.ts"), LAMP);
    writeFileSync(join(directory, "lamp.wasm"), (await buildMachine(join(directory, "lamp.ts"))).bytes);
    const settings = {
      METALRAFT_MACHINE_FILE: `"${join(directory, "lamp.wasm")}"`,
      METALRAFT_WIFI_SSID: '"home"',
      METALRAFT_WIFI_RESTART_AFTER: "5",
      METALRAFT_UNSEALED_TOO: "y",
    };
    buildOnFakes(join(directory, "build"), settings, "example");
  }, 300_000);
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  it("brings back a leader that its access point has forgotten", async () => {
    const boards = await startCluster(3);
    const leader = boards[JSON.parse((await boards[0]?.until("status", /"leader":[1-3]/)) ?? "").leader - 1];
    await leader?.type("!forget");
    await leader?.until("!pin 4", /^0 /);
    expect(await leader?.until("!pin 4", /^1 /)).toMatch(/^1 /);
    expect(leader?.log).toMatch(/no leader for \d+ s: restarting Wi-Fi/);
  });

  it("leaves a board alone after erase log", async () => {
    const [erased] = await startCluster(1);
    expect(await erased?.type("erase log")).toMatch(/^ok/);
    const before = await erased?.type("!wifi");
    // This board loses its leader later, so its restart shows that the wait is over.
    const [member, other] = await startCluster(2);
    const calls = await member?.type("!wifi");
    await other?.powerOff();
    await member?.until("!wifi", new RegExp(`^${calls} stop start`));
    expect(await erased?.type("!wifi")).toBe(before);
  });

  it("changes no output, even if it takes longer than an output stays on unconfirmed", async () => {
    const [board] = await startCluster(1, { FAKE_NO_NETWORK: "1", FAKE_SLOW_STOP: "1" });
    const [before, calls] = [await board?.type("!pin 4"), await board?.type("!wifi")];
    expect(await board?.until("!wifi", new RegExp(`^${calls} stop start connect`))).not.toBe("gone");
    expect(await board?.type("!pin 4")).toBe(before);
  });
});
