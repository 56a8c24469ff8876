/** The component and its example, built by their own CMakeLists.txt, on fakes of ESP-IDF: firmware/ports/esp-idf/test/. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { startBoardMember } from "../../../host/boards/board-member.js";
import { readMachine } from "../../../host/cli/machine/project-directory.js";
import { flashedPool } from "../../../host/cli/machine/room.js";
import { shippedCore } from "../../../host/core/module.js";
import { loadMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { openLan } from "../../support/processes/lan.js";
import { freePorts } from "../../support/processes/ports.js";
import { poolBytesOf, symbolsTaken } from "./compile.js";
import { buildOnFakes, FakeBoard, type Hardware, RESTARTED, STORED } from "./fake-board.js";
import { BUILT, PROJECT, partition, rootOf } from "./project.js";

const WAMR = rootOf("WAMR");
/** The presets. */
const CHOSEN = {
  METALRAFT_WIFI_SSID: '"a network"',
  METALRAFT_SNTP_SERVER: '"time.test"',
  METALRAFT_ELECTION_TIMEOUT: "200",
  METALRAFT_TASK_PRIORITY: "12",
  METALRAFT_TASK_CORE: "0",
  METALRAFT_TASK_WATCHDOG: "y",
  METALRAFT_LED_PIN: "5",
  METALRAFT_DATAGRAM_KEY: `"${"5e".repeat(32)}"`,
};

let dir = "";
let boards = 0;

function newHardware(kind: Readonly<Record<string, string>> = {}): Hardware {
  return { ...kind, FAKE_FLASH: join(dir, `${++boards}.flash`) };
}

function powerOn(hardware: Hardware, program = "example"): FakeBoard {
  return new FakeBoard(hardware, join(dir, "build", program));
}

/** A board that is set up as a cluster of one. */
async function loneBoard(hardware = newHardware(), program = "example"): Promise<{ board: FakeBoard; port: number }> {
  const [port = 0] = await freePorts(1);
  const settings = { id: 1, port, members: `1=127.0.0.1:${port}` };
  return { board: await powerOn(hardware).setUp(settings, join(dir, "build", program)), port };
}

describe.skipIf(WAMR === undefined)("on fakes of ESP-IDF", () => {
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "metalraft-esp-idf-"));
    buildOnFakes(join(dir, "build"), CHOSEN);
  }, 300_000);
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  it("the sources take from elsewhere what the port's README lists, and nothing else", () => {
    const rows = readFileSync(join(PROJECT, "README.md"), "utf8").matchAll(/^\| (`\w+`(?:, `\w+`)*) \| `.+\.h` \|/gm);
    const listed = [...rows].flatMap(([, names = ""]) => names.replaceAll("`", "").split(", "));
    const libraries = ["main", "metalraft"].map((name) => join(dir, `build/${name}/lib${name}.a`));
    expect(listed.sort()).toEqual(symbolsTaken(libraries));
  });

  it("another project uses the component from several tasks, with its own app_main and machine", async () => {
    const hardware = newHardware({ MACHINE: "build/firmware/machines/probe.wasm" });
    expect(await powerOn(hardware, "own_project").type("")).toBe("passed");
  });

  it("a board with the defaults bootstraps no cluster", async () => {
    const board = powerOn(newHardware());
    expect(await board.type("put a b")).toBe("refused: the member is not started");
    await expect
      .poll(() => board.log, { timeout: 20_000 })
      .toContain("this board has no id yet: type create on the first board, and join on each other one");
    expect(await board.type("setup")).toBe(
      "id 0; cluster 1; members (none); port 7400; wifi a network; password (none); key (set); power (none)",
    );
  });

  it("a first boot logs no error, and the console works on the chip's own USB port", async () => {
    const board = await powerOn(newHardware({ FAKE_USB: "1" })).setUp({ port: (await freePorts(1))[0] ?? 0 });
    expect(await board.type("create")).toMatch(/^ok: this is node/);
    expect(await board.type("put a b")).toMatch(/^ok/);
    await board.powerOff();
    expect(board.log).toContain("I metalraft: this board has no id yet");
    expect(board.log).not.toContain("E metalraft");
  });

  it("a board without a key does not start, until it gets one", async () => {
    const board = await powerOn(newHardware()).setUp({ port: (await freePorts(1))[0] ?? 0, key: "" });
    expect(await board.type("create")).toMatch(/^refused: .* give it the cluster's key, or set unsealed_too$/);
    const keyed = await board.setUp({ key: "07".repeat(32) });
    expect(await keyed.type("create")).toMatch(/^ok: this is node/);
  });

  it("a board that fails with reason 2 names the setting that lets it connect", async () => {
    const board = powerOn(newHardware({ FAKE_BAD_ANTENNA: "1" }));
    expect(await board.type("create")).toMatch(/^refused: this board is not in a network/);
    await expect.poll(() => board.log, { timeout: 20_000 }).toMatch(/reason 2: .*setup power 8\.5/);
    const quieter = await board.setUp({ power: "8.5" });
    await expect.poll(() => quieter.log, { timeout: 20_000 }).toContain("this board's address is");
  });

  it("the console shows its prompt, and each key before the line ends", async () => {
    const board = powerOn(newHardware());
    await expect.poll(() => board.log, { timeout: 20_000 }).toMatch(/metalraft>$/);
    board.press("sez\bt");
    await expect.poll(() => board.log, { timeout: 20_000 }).toContain("metalraft>sez\b \bt");
  });

  it("setup refuses what cannot work, and stores a value as it was typed", async () => {
    const board = powerOn(newHardware());
    for (const line of [
      "id x",
      "id -1",
      "id 4294967296",
      "cluster 0",
      "port 0",
      "members 1=a",
      "key 12",
      "power 21",
      "power 8,5",
      "power nan",
      "colour red",
    ]) {
      expect(await board.type(`setup ${line}`), line).toMatch(/^refused: /);
    }
    const again = await board.setUp({ wifi: 'Caf\u00e9 "a\\b"' });
    expect(await again.type("!wifi")).toBe(
      'init mode config:Caf\u00e9 "a\\b":0 strongest awake start connect connect time.test sntp',
    );
  });

  it("a board leads, and keeps quotes, backslashes and any number of words", async () => {
    const { board } = await loneBoard();
    const value = `{"a": "b\\c"}  ${"word ".repeat(60)}.`;
    expect(await board.type(`put key ${value}`)).toMatch(/^ok \d+$/);
    expect((await board.type("get key")).replace(/^value \d+ /, "")).toBe(value);
    expect(await board.type("put typo abx\u00e9\b\u007fc")).toMatch(/^ok/);
    expect(await board.type("get typo")).toMatch(/^value \d+ abc$/);
    expect(await board.type(`put long ${"x".repeat(600)}`)).toBe("refused: the line is too long");
    expect(await board.type("get long")).toBe("none");
    await expect
      .poll(() => board.log, { timeout: 20_000 })
      .toContain(`node 1, core ${shippedCore().sha256}, fast interpreter`);
    await expect.poll(() => board.log, { timeout: 20_000 }).toContain("this board's address is 127.0.0.1");
  });

  it.each([
    ["plain", {}],
    ["encrypted", { FAKE_ENCRYPTED: "1" }],
  ])(
    "a board finds its log on %s flash after a loss of power",
    async (kind, environment) => {
      const { board } = await loneBoard(newHardware(environment));
      // More than half of the log, so that a snapshot is taken.
      for (let i = 0; i < 300; i++) expect(await board.type(`put key${i % 8} value-${i}`)).toMatch(/^ok \d+$/);
      expect(JSON.parse(await board.type("status")).snapshots).toBeGreaterThan(0);
      const again = await board.powerCycle();
      expect(await again.type("put one more")).toMatch(/^ok/);
      for (let i = 292; i < 300; i++) expect(await again.type(`get key${i % 8}`)).toMatch(new RegExp(` value-${i}$`));
      expect(readFileSync(board.hardware.FAKE_FLASH).includes("value-299")).toBe(kind === "plain");
    },
    60_000,
  );

  it("boards with one image join by the address of any member, and write on each", async () => {
    const { board: first, port } = await loneBoard();
    const [second = 0, third = 0] = await freePorts(2);
    expect(await first.type("put a 1")).toMatch(/^ok/);
    for (const [own, member] of [
      [second, port],
      [third, second],
    ] as const) {
      const board = await powerOn(newHardware()).setUp({ port: own });
      expect(await board.type(`join 127.0.0.1:${member}`)).toMatch(/^ok: this is node \d{9}$/);
      await board.until("members", new RegExp(`voter 127.0.0.1:${own}`));
      await board.until(`put by ${own}`, /^ok/);
      expect(await first.until("get by", /^value/)).toMatch(new RegExp(` ${own}$`));
      expect(await board.type("local a")).toMatch(/^value \d+ 1$/);
    }
  });

  it("boards form a cluster by create and join", { timeout: 120_000 }, async ({ skip }) => {
    const lan = await openLan(skip);
    const plugIn = async () => new FakeBoard(newHardware(), join(dir, "build/example"), await lan.addHost());
    const [first, second, third] = [await plugIn(), await plugIn(), await plugIn()];
    const neighbour = await (await plugIn()).setUp({ key: "07".repeat(32) });
    const inVain = neighbour.type("join");
    expect(await first.type("create ")).toMatch(/^ok: this is node \d{9}\. Type join on each other board$/);
    expect(await first.type("create")).toMatch(/^refused: this node has members already/);
    expect(await second.type("create")).toMatch(/^refused: a member with this key is on the network: type join/);
    const restarted = await first.powerCycle();
    for (const board of [second, third]) expect(await board.type("join")).toMatch(/^ok: this is node \d{9}$/);
    for (const board of [second, third])
      expect(await board.until("members", /(voter.*){3}/)).toContain(`voter ${first.host?.ip}:7400`);
    await restarted.powerOff();
    expect(await third.until("put a 1", /^ok/)).toMatch(/^ok/);
    expect(await inVain).toMatch(/^refused: the search found no member: check .* key.* guest network.* join HOST:PORT/);
  });

  it("the thermostat runs compiled, in the default pool", async () => {
    const machine = `"${join(BUILT, "../machines/thermostat.wasm")}"`;
    const compiled = { METALRAFT_ENGINE_WASM2C: "y", METALRAFT_MACHINE_FILE: machine, METALRAFT_POOL_KIB: "0" };
    buildOnFakes(join(dir, "compiled"), { ...CHOSEN, ...compiled }, "example");
    const { board } = await loneBoard(newHardware(), "../compiled/example");
    expect(await board.type("propose set 21.5")).toMatch(/^ok \d+ set 21.5, measured 20.0, heating$/);
    await expect.poll(() => board.log, { timeout: 20_000 }).toContain("wasm2c engine");
    // This tries to start the member a second time, with the machine that is running.
    for (const line of ["setup id 0", "setup members"]) expect(await board.type(line)).toBe(STORED);
    expect(await board.type("join 127.0.0.1:9")).toBe("refused: the member runs already");
    expect(await board.type("propose up")).toMatch(/^ok \d+ set 22.0/);
  }, 300_000);

  it("the door runs on the hybrid engine, in a pool of at most 80 KiB", async () => {
    const machine = `"${join(BUILT, "../machines/door.wasm")}"`;
    const hybrid = { ...CHOSEN, METALRAFT_ENGINE_HYBRID: "y", METALRAFT_MACHINE_FILE: machine };
    buildOnFakes(join(dir, "hybrid"), hybrid, "example");
    const { board } = await loneBoard(newHardware(), "../hybrid/example");
    expect(Number(await board.type("!fragment"))).toBe(flashedPool(readMachine(JSON.parse(machine))).reserve);
    expect(await board.type("enrol 0x04a1 Ada Staff")).toMatch(/^ok \d+$/);
    expect(await board.type("swipe 0x04a1")).toMatch(/^ok \d+ Granted$/);
    expect(await board.type("recent")).toMatch(/^value \[at=\d{13} uid=1185 access=Granted]$/);
    expect(await board.type("help")).toMatch(/^commands: enrol uid:u64 holder:text16 role:Role, .* erase log$/);
    await expect.poll(() => board.log, { timeout: 20_000 }).toContain("hybrid engine");
    expect(poolBytesOf(join(dir, "hybrid"), { ...hybrid, METALRAFT_POOL_KIB: "0" })).toBeLessThanOrEqual(80 * 1024);
  }, 300_000);

  it.each([
    ["reserve", {}],
    ["pool", { METALRAFT_ENGINE_HYBRID: "y", METALRAFT_MEMORY_IN_POOL: "y" }],
  ])(
    "deployed machines use both slots, and the %s in place of the heap",
    { timeout: 300_000 },
    async (name, memory) => {
      const tally = (version: number) => join(BUILT, `../machines/tally-${version}.wasm`);
      buildOnFakes(join(dir, name), { ...CHOSEN, ...memory, METALRAFT_MACHINE_FILE: `"${tally(1)}"` }, "example");
      for (const hardware of [newHardware(), newHardware({ FAKE_MMU_GAP: "1" })]) {
        const { board, port } = await loneBoard(hardware, `../${name}/example`);
        await board.type("!fragment");
        const keyFile = join(dir, "key");
        writeFileSync(keyFile, JSON.parse(CHOSEN.METALRAFT_DATAGRAM_KEY), { mode: 0o600 });
        const addresses = { listen: `127.0.0.1:${(await freePorts(1))[0]}`, join: `127.0.0.1:${port}` };
        const options = { ...addresses, id: 2, data: `${hardware.FAKE_FLASH}.member`, keyFile, electionTimeout: 200 };
        const member = await startBoardMember(await loadMachine(tally(1)), { ...options, onNotice: () => undefined });
        onTestFinished(() => member.stop());
        for (const version of [2, 3]) await member.deploy(tally(version), { timeout: 120_000 });
        await member.stop();
        expect(await (await board.powerCycle()).until("migrated", /^value/)).toBe("value 11");
      }
    },
  );

  it("the member's task has its own priority and core, and feeds the watchdog until it stops", async () => {
    const { board } = await loneBoard();
    expect(await board.type("erase log")).toMatch(/^ok/);
    await board.powerOff();
    expect(board.log.match(/(?<=new threads: ).*/g)).toEqual(["priority 12, core 0", "priority 5, core -1"]);
    expect(board.log).toContain("a task leaves the watchdog, which it has fed");
  });

  it("a lack of RAM names the machine and the other engine", async () => {
    const { board } = await loneBoard(newHardware(), "example_crowded");
    expect(await board.type("status")).toMatch(
      /too little RAM for the machine large.wasm, which takes \d+ KiB.*WASM2C=y$/,
    );
  });

  it("erase log also takes the id away", async () => {
    const { board } = await loneBoard();
    expect(await board.type("put a secret")).toMatch(/^ok/);
    expect(await board.type("erase log")).toMatch(/^ok/);
    expect(readFileSync(board.hardware.FAKE_FLASH).includes("secret")).toBe(false);
    expect(await board.type("setup")).toMatch(/^id 0; cluster 1; members \(none\)/);
  });

  it("a board runs at once without its network, and logs the driver's reasons", async () => {
    const { board } = await loneBoard(newHardware({ FAKE_NO_NETWORK: "1" }));
    expect(await board.type("put a b")).toMatch(/^ok/);
    const calls = await board.type("!wifi");
    expect(await board.type("!lose")).toBe(`${calls} connect`);
    expect(await board.type("join 127.0.0.1:9")).toMatch(/^refused: this board is not in a network/);
    await expect.poll(() => board.log).toMatch(/reason 201: it is not found.*reason 202: check the password/s);
  });

  it("a name that is not found holds nothing up, and is tried again", async () => {
    const { board: leader } = await loneBoard();
    const [port = 0] = await freePorts(1);
    const learner = await powerOn(newHardware()).setUp({ id: 2, port });
    await leader.until(`learner 2 late:${port}`, /^ok/);
    expect(await leader.type("put a 1")).toMatch(/^ok/);
    await learner.until("local a", /^value/);
    await expect
      .poll(() => leader.log, { timeout: 20_000 })
      .toContain('the name of node 2, "late", is not found; trying again');
    expect(await leader.type("learner 3 endless:7400")).toBe("ok");
    expect(await leader.type("put a 2")).toMatch(/^ok/);
  });

  it("the LED is lit while the board leads, and blinks", async () => {
    const { board } = await loneBoard();
    const changes = Number((await board.until("!led", /^1 /)).split(" ").at(-1));
    await board.type("put a b");
    expect(await board.until("!led", new RegExp(`^1 after (?!${changes}$)`))).toBe(`1 after ${changes + 2}`);
  });

  it("a board stops when its flash fails, and says so on the console", async () => {
    const { board } = await loneBoard();
    await board.type("put a b");
    await board.type("!break");
    expect(await board.type("put a c")).toMatch(/^unknown/);
    expect(await board.until("status", /^refused/)).toMatch(/^refused: node 1: flash: .*replace it/);
  });

  it.each([{}, { FAKE_ENCRYPTED: "1" }])(
    "a board leaves a partition alone that holds something else: %j",
    async (kind) => {
      const hardware = newHardware(kind);
      const other = Buffer.alloc(partition("raftlog").size, "a file system, say");
      writeFileSync(hardware.FAKE_FLASH, other);
      const { board } = await loneBoard(hardware);
      expect(await board.type("status")).toMatch(/^refused: node 1: flash: .*format it/);
      expect(readFileSync(hardware.FAKE_FLASH).equals(other)).toBe(true);
    },
  );

  it("a board says why and restarts when the core traps", async () => {
    const { board } = await loneBoard(newHardware(), "example_trap");
    expect(await board.ended).toBe(RESTARTED);
    await expect.poll(() => board.log, { timeout: 20_000 }).toMatch(/node 1: .*trapped.*stack overflow/);
    await expect.poll(() => board.log, { timeout: 20_000 }).toContain(shippedCore().sha256);
  });
});
