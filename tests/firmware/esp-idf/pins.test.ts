/** The example's pins, on boards that run on the fakes of ESP-IDF. "!pin" responds with a pin's level and its number of changes. */

import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { startBoardMember } from "../../../host/boards/board-member.js";
import { buildMachine } from "../../../host/wasm-machine/compile.js";
import { readMachineFile } from "../../../host/wasm-machine/file.js";
import { loadMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { buildOnFakes, FakeBoard } from "./fake-board.js";
import { PROJECT, rootOf } from "./project.js";

const KEY = "5e".repeat(32);
const LAMP = `import { NEVER, now } from "metalraft/machine";
let lit: bool = false;
let count: u32 = 0;
let offAt: i64 = NEVER;
export function light(value: bool): void { lit = value; }
export function lightFor(ms: u16): void { lit = true; offAt = now() + ms; }
export function expire(): void { lit = false; offAt = NEVER; }
/** @due expire */
export function expiry(): i64 { return offAt; }
export function press(): void { count++; }
export function sense(value: bool): void { lit = value; count++; }
export function say(/** @maxBytes 8 */ text: string): void {}
/** @query */
export function isEven(): bool { assert(count > 0, "nobody has pressed"); return count % 2 == 0; }
/** @query */
export function presses(): u32 { return count; }
/** @query */
export function reached(least: u32): bool { return count >= least; }
/** @query */
export function isLit(): bool { return lit; }
`;
/** The readings of a button that bounces when it is pressed and when it is released. */
const PRESS = `${"1".repeat(12)}01001${"0".repeat(12)}10110${"1".repeat(12)}`;
const TICK_MS = Number(/TICK_MS (\d+)/.exec(readFileSync(join(PROJECT, "main/pins.c"), "utf8"))?.[1]);
const PATIENT = { timeout: 30_000 };

let dir = "";

/** The readings of an open wire with a spike of 2 ms in each half-wave of the mains. */
const spikes = (hertz: number) =>
  Array.from({ length: 60 }, (_, tick) => ((tick * TICK_MS) % (500 / hertz) < 2 ? "0" : "1")).join("");

async function startCluster(size: number, hardware = {}, build = "build") {
  const [flash, ports] = [temporaryDirectory(), await freePorts(size)];
  const members = ports.map((port, at) => `${at + 1}=127.0.0.1:${port}`).join();
  const blank = (at: number) =>
    new FakeBoard({ ...hardware, FAKE_FLASH: join(flash, `${at}`) }, join(dir, build, "example"));
  const boards = await Promise.all(ports.map((port, at) => blank(at).setUp({ id: at + 1, port, members })));
  for (const board of boards) await board.until("presses", /^value/);
  return { boards, ports };
}

async function startThree() {
  const { boards, ports } = await startCluster(3);
  for (const board of boards) await bind(board, "output 4 isLit", "output low 5 reached 0", "input 9 press");
  return { boards: boards as [FakeBoard, FakeBoard, FakeBoard], ports };
}

async function bind(board: FakeBoard, ...lines: string[]): Promise<void> {
  for (const line of lines) expect(await board.type(line), line).toBe("ok");
}

/** Waits until the pins have the cluster's state, which pin 5 shows. */
const untilFollowing = (board: FakeBoard) => board.until("!pin 5", /^0 /);
const droppedOn = (board: FakeBoard) => board.log.split("the press is dropped").length - 1;
const pressesOn = async (board: FakeBoard) => Number((await board.until("presses", /^value/)).split(" ")[1]);

describe.skipIf(rootOf("WAMR") === undefined)("the example's pins", { timeout: 180_000 }, () => {
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "metalraft-pins-"));
    const source = join(dir, "lamp.ts");
    writeFileSync(source, LAMP);
    const { bytes } = await buildMachine(source);
    writeFileSync(join(dir, "1.wasm"), bytes);
    writeFileSync(source, LAMP.replace("isLit", "shines").replace("value; count++", "value; count = 1000"));
    writeFileSync(join(dir, "2.wasm"), (await buildMachine(source, readMachineFile(bytes))).bytes);
    const machine = `"${join(dir, "1.wasm")}"`;
    const settings = { METALRAFT_MACHINE_FILE: machine, METALRAFT_DATAGRAM_KEY: `"${KEY}"`, METALRAFT_LED_PIN: "8" };
    buildOnFakes(join(dir, "build"), settings, "example");
  }, 400_000);
  afterAll(() => rm(dir, { recursive: true, force: true }));

  it("refuse what cannot work, and keep their bindings until they are removed", async () => {
    const [board] = (await startCluster(1)).boards as [FakeBoard];
    await bind(board, "output low 4 reached 0", "input high 3 light true");
    const refusals = {
      "output 22 isLit": "no such GPIO",
      "output 260 isLit": "no such GPIO",
      "output 14 isLit": "flash",
      "input 18 press": "console",
      "output 21 isLit": "console",
      "output 8 isLit": "status LED",
      "output -1 isLit": "type output [low] PIN QUERY",
      "input 2": "type input [high] PIN COMMAND",
      "output 2 isDark": "no call of that name",
      "input 2 restart": "no call of that name",
      "output 2 presses": "no bool",
      "output 2 press": "needs a query",
      "input 2 isLit": "needs a command",
      "input 2 say": "arguments do not fit",
      "input 2 light 7": "arguments do not fit",
      [`output 2 reached ${"0".repeat(60)}`]: "at most 63 bytes",
      "output 3 isLit": "pins remove",
      "pins remove 2": "not bound",
      "pins remove": "pins remove PIN",
    };
    for (const [line, hint] of Object.entries(refusals)) expect(await board.type(line), line).toContain(hint);
    expect(await board.type("!pin 2")).toBe("-1 after 0");

    const again = await board.powerCycle();
    expect(await again.until("pins", /released.*\(on\)/)).toBe(
      "input high 3 light true (released); output low 4 reached 0 (on)",
    );
    expect(await again.type("!pin 4")).toBe("0 after 1");
    await bind(again, "pins remove 4", "pins remove 3");
    expect(await again.type("!pin 4")).toBe("1 after 2");
    expect(await (await again.powerCycle()).type("pins")).toMatch(/^no pins are bound/);
  });

  it("keep sixteen bindings with calls of 63 bytes, on a chip with so many pins", async () => {
    const chip = { IDF_TARGET_ESP32C3: "n", IDF_TARGET_ESP32S3: "y", METALRAFT_LED_PIN: "21" };
    const settings = { METALRAFT_MACHINE_FILE: `"${join(dir, "1.wasm")}"`, METALRAFT_DATAGRAM_KEY: `"${KEY}"` };
    buildOnFakes(join(dir, "s3"), { ...chip, ...settings }, "example");
    const [board] = (await startCluster(1, {}, "s3")).boards as [FakeBoard];
    const output = (pin: number, bytes = 63) => `output ${pin} ${"reached ".padEnd(bytes, "0")}`;
    expect(await board.type(output(0, 64))).toContain("at most 63 bytes");
    for (let pin = 0; pin < 16; pin++) await bind(board, output(pin));
    expect(await board.type(output(16))).toContain("at most 16 bindings");
    for (let pin = 0; pin < 17; pin++) await bind(board, `pins remove ${pin}`, output((pin + 16) % 17));
    const again = await board.powerCycle();
    for (let pin = 0; pin < 16; pin++) await again.until(`!pin ${pin}`, /^1 /);
  });

  it("read the bindings as 0.6.0 stored them", async () => {
    const [flash, nvs] = [join(temporaryDirectory(), "flash"), Buffer.alloc(32 * 528)];
    nvs.write("gpio5");
    nvs.write("output low 5 reached 0", 16);
    writeFileSync(`${flash}.nvs`, nvs);
    const board = new FakeBoard({ FAKE_FLASH: flash }, join(dir, "build/example"));
    expect(await board.type("pins")).toContain("output low 5 reached 0");
  });

  it("send one command for each press, and none without a leader", async () => {
    const [board, other] = (await startThree()).boards;
    await untilFollowing(board);
    await board.type(`!drive 9 ${PRESS.repeat(3)}01100111`);
    // A busy computer may drop a press.
    await expect.poll(async () => (await pressesOn(other)) + droppedOn(board), PATIENT).toBe(3);

    await board.type("!cut");
    await board.until("!pin 5", /^1 /);
    await board.type(`!drive 9 ${PRESS}`);
    await expect.poll(async () => (await pressesOn(other)) + droppedOn(board), PATIENT).toBe(4);
    const sent = await pressesOn(other);
    await board.type("!mend");
    await untilFollowing(board);
    expect([await pressesOn(board), sent + droppedOn(board)]).toEqual([sent, 4]);
    expect(sent).toBeGreaterThan(0);
  });

  it("take no noise for a press, and see a release in spite of it", async () => {
    const [board] = (await startCluster(1)).boards as [FakeBoard];
    await bind(board, "input 9 press", "input 3 sense");
    await board.until("pins", /released/);
    await board.type("!pile 9");
    await board.type(`!drive 9 ${[50, 60].map(spikes).join("")}${"0".repeat(12)}${spikes(50)}0`);
    // The level of pin 3, and two presses.
    await expect.poll(async () => (await pressesOn(board)) + droppedOn(board), PATIENT).toBe(3);
    await board.type("!drive 3 0");
    await board.until("isLit", /false/);
    expect((await pressesOn(board)) + droppedOn(board)).toBe(4);
  });

  it("send a level at the start, after a change, and when the cluster is back", async () => {
    const [board, other] = (await startThree()).boards;
    await bind(board, "input 3 sense");
    await other.until("isLit", /true/);
    await board.type("!drive 3 0");
    await other.until("isLit", /false/);
    expect(await board.type("pins")).toContain("input 3 sense (false)");

    await board.type("!cut");
    await board.until("!pin 5", /^1 /);
    await board.type("!drive 3 1");
    await board.until("pins", /sense \(true\)/);
    await board.type("!mend");
    await other.until("isLit", /true/);

    await other.until("light false", /^ok/);
    await board.powerCycle();
    expect(await other.until("isLit", /true/)).toBe("value true");
  });

  it.each(["sense", "press"])(
    "slow down a contact that chatters into %s, and still send its last level",
    async (call) => {
      const [board] = (await startCluster(1)).boards as [FakeBoard];
      const startedAt = performance.now();
      await bind(board, `input 3 ${call}`);
      const chatter = async () => {
        await board.type(`!drive 3 ${PRESS.repeat(5)}`);
        await sleep(500);
      };
      while (!board.log.includes("input 3 chatters")) await chatter();
      for (const _ of [1, 2, 3]) await chatter();
      expect(await pressesOn(board)).toBeLessThanOrEqual(30 + (performance.now() - startedAt) / 1000);
      expect(board.log.split("chatters")).toHaveLength(2);
      for (const level of call === "sense" ? [0, 1, 0] : []) {
        await board.type(`!drive 3 ${level}`);
        await board.until("isLit", level === 1 ? /true/ : /false/);
      }
    },
  );

  it("give the error of a query that fails, and log it once", async () => {
    const [board] = (await startCluster(1)).boards as [FakeBoard];
    await bind(board, "output 4 isEven");
    expect(await board.type("pins")).toMatch(/^output 4 isEven \(nobody has pressed/);
    await expect.poll(() => board.log, PATIENT).toContain("output 4 is off, because isEven fails: nobody has pressed");
    await bind(board, "output low 5 reached 0");
    await untilFollowing(board);
    for (const _ of [1, 2]) await board.until("press", /^ok/);
    await board.until("pins", /isEven \(on\)/);
    expect(board.log.split("isEven fails")).toHaveLength(2);
  });

  it("keep a press out of the log of a leader that is alone", async () => {
    const { boards } = await startThree();
    const leader = boards[JSON.parse(await boards[0].until("status", /"leader":[1-3]/)).leader - 1] as FakeBoard;
    await untilFollowing(leader);
    const [follower] = await Promise.all(
      boards.filter((board) => board !== leader).map((board) => board.powerOff().then(() => board)),
    );
    await leader.type(`!drive 9 ${PRESS}`);
    await expect.poll(() => droppedOn(leader), PATIENT).toBe(1);
    await follower?.powerCycle();
    expect(await pressesOn(leader)).toBe(0);
  });

  it("go off in a partition, and show no old state during a catch-up or after a power cut", async () => {
    const { boards } = await startThree();
    const [first, second, third] = boards;
    await first.until("light true", /^ok/);
    for (const board of boards) await board.until("!pin 4", /^1 /);

    await third.type("!cut");
    const wentOff = await third.until("!pin 4", /^0 /);
    expect(await third.type("local isLit")).toBe("value true");
    // The snapshots have the lamp on.
    while (JSON.parse(await first.type("status")).snapshots === 0) await first.until("light true", /^ok/);
    await first.until("light false", /^ok/);
    await third.type("!mend");
    await untilFollowing(third);
    expect(await third.type("!pin 4")).toBe(wentOff);

    for (const board of boards) await board.powerOff();
    const alone = await first.powerCycle();
    expect(await alone.until("local isLit", /^value/)).toBe("value true");
    expect(await alone.type("isLit")).toMatch(/^refused/);
    expect([await alone.type("!pin 4"), await alone.type("!pin 5")]).toEqual(["0 after 0", "1 after 0"]);
    for (const board of [alone, await second.powerCycle(), await third.powerCycle()]) {
      await untilFollowing(board);
      expect(await board.type("!pin 4")).toBe("0 after 0");
    }
  });

  it("do not pulse if a timer has become due while all boards were off", async () => {
    const { boards } = await startThree();
    await boards[0].until("lightFor 2000", /^ok/);
    await Promise.all(boards.map((board) => board.powerOff()));
    await sleep(2000);
    for (const board of await Promise.all(boards.map((each) => each.powerCycle()))) {
      await untilFollowing(board);
      expect(await board.type("!pin 4")).toBe("0 after 0");
    }
  });

  it("do not repeat a short timer after a power cut of a board without the date", async () => {
    const [board] = (await startCluster(1, { FAKE_NO_DATE: "1" })).boards as [FakeBoard];
    await bind(board, "output 4 isLit", "output low 5 reached 0");
    await board.until("lightFor 5000", /^ok/);
    const again = await board.powerCycle();
    await untilFollowing(again);
    expect(await again.type("!pin 4")).toBe("0 after 0");
  });

  it("keep a long timer's output off after a power cut without the date, and follow new commands", async () => {
    const [board] = (await startCluster(1, { FAKE_NO_DATE: "1" })).boards as [FakeBoard];
    await bind(board, "output 4 isLit", "output low 5 reached 1");
    await board.until("lightFor 60000", /^ok/);
    const again = await board.powerCycle();
    await again.until("pins", /isLit \(off until the cluster knows the date/);
    await sleep(11_000);
    await again.until("press", /^ok/);
    await untilFollowing(again);
    expect(await again.type("!pin 4")).toBe("0 after 0");
  });

  it.each(["!hang", "!break"])("go off after %s of the member", async (fault) => {
    const [board] = (await startCluster(1)).boards as [FakeBoard];
    await bind(board, "output 4 reached 0");
    await board.until("!pin 4", /^1 /);
    await board.type(fault);
    if (fault === "!break") await board.type("press");
    expect(await board.until("!pin 4", /^0 /)).toMatch(/^0 /);
  });

  it("follow a deployment: a removed query goes off, a new one can be bound, and levels are sent again", async () => {
    const { boards, ports } = await startThree();
    await bind(boards[0], "input 3 sense");
    for (const board of boards) await board.until("!pin 4", /^1 /);
    const keyFile = join(dir, "key");
    writeFileSync(keyFile, KEY, { mode: 0o600 });
    const addresses = { listen: `127.0.0.1:${(await freePorts(1))[0]}`, join: `127.0.0.1:${ports[0]}` };
    const options = { ...addresses, id: 4, data: temporaryDirectory(), keyFile, onNotice: () => undefined };
    const member = await startBoardMember(await loadMachine(join(dir, "1.wasm")), options);
    onTestFinished(() => member.stop());
    await member.deploy(join(dir, "2.wasm"), { timeout: 120_000 });
    await expect.poll(() => pressesOn(boards[1]), PATIENT).toBe(1000);
    for (const board of boards) {
      await board.until("pins", /isLit \(the machine has no call of that name.*reached 0 \(on\)/);
      await board.until("!pin 4", /^0 /);
      await bind(board, "output 4 shines");
      expect(await board.until("!pin 4", /^1 /)).toMatch(/^1 /);
    }
  });
});
