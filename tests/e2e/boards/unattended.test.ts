/** Members in Node among boards that nobody visits: after a restart, and when a state has gone wrong. */

import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { startBoardMember } from "../../../host/boards/board-member.js";
import { serveMachine } from "../../../host/cli/machine/serve.js";
import { MAX_INPUT_BYTES } from "../../../host/wasm-machine/layout.js";
import { loadMachine, type TypedMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { built, until } from "../../firmware/consoles.js";
import { Board, boardIsBuilt } from "../../support/processes/board.js";
import { ServeCluster } from "../../support/processes/cluster.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { Kept } from "../../support/processes/kept.js";
import { freePorts } from "../../support/processes/ports.js";

const PROBE = built("machines/probe.wasm");
/** The first load has more entries than a board's log holds. The second has few entries, but too many bytes. */
const LOADS = [
  { writes: 600, bytes: 3 },
  { writes: 190, bytes: 1200 },
];

/** Member 1 runs in Node, and members 2 and 3 are boards. */
async function startMixed() {
  const directory = temporaryDirectory();
  const ports = await freePorts(3);
  const members = Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const list = Object.entries(members).map((pair) => pair.join("="));
  const common = { cluster: 1n, members: list.join(), flags: ["--machine", PROBE] };
  const boardAt = (id: number) =>
    new Board({ ...common, id, port: ports[id - 1] ?? 0, flash: join(directory, `${id}.flash`) });
  const notices: string[] = [];
  const startMember = async () => {
    const member = await startBoardMember(await loadMachine<TypedMachine>(PROBE), {
      id: 1,
      listen: `127.0.0.1:${ports[0]}`,
      members,
      data: join(directory, "data"),
      electionTimeout: 300,
      onNotice: ({ message }) => notices.push(message),
    });
    onTestFinished(() => member.stop());
    return member;
  };
  const [second, third] = [boardAt(2), boardAt(3)];
  const [member] = await Promise.all([startMember(), second.start(), third.start()]);
  await until(third, "propose first", /^ok/);
  await member.catchUp();
  return { member, notices, second, startMember, third };
}

describe.skipIf(!boardIsBuilt)("among boards", { timeout: 120_000 }, () => {
  it.each(LOADS)("a restarted server goes on with a board that missed %o", async ({ bytes, writes }) => {
    const cluster = await ServeCluster.mixed("server", "board", "board");
    const kept = new Kept(cluster);
    await Promise.all(cluster.ids.map((id) => cluster.start(id, { first: cluster.ids })));
    await kept.write("reading", "first");
    await cluster.settled();
    await cluster.kill(3);
    for (let count = 0; count < writes; count++) await kept.write("reading", `${count}`.padEnd(bytes, "."));
    await Promise.all([cluster.kill(1), cluster.kill(2)]);
    await Promise.all([cluster.start(1), cluster.start(3)]);
    await kept.write("reading", "last");
    await kept.expectOn([1, 3]);
  });

  it.each(LOADS)("a restarted Node member goes on with a board that missed %o", async ({ bytes, writes }) => {
    const { member, second, startMember, third } = await startMixed();
    await third.kill();
    const command = "x".repeat(Math.min(bytes, MAX_INPUT_BYTES));
    const propose = () => member.propose(command).catch(() => undefined);
    for (let count = 0; count < writes; count++) await eventually("a write", propose);
    // A machine's longest commands just fit the usual partition, but not a smaller one.
    const unsnapshotted = () => (member.node.status.applied - member.node.status.snapshotIndex) * command.length;
    await eventually("a snapshot", () => unsnapshotted() <= 32 << 10 || undefined);
    await second.kill();
    await member.stop();
    await Promise.all([startMember(), third.start()]);
    expect(Number((await until(third, "propose last", /^ok/)).split(" ")[1])).toBeGreaterThan(writes);
  });

  it("a server keeps the snapshot thresholds that it is given", async () => {
    const cluster = await ServeCluster.mixed("server");
    const kept = new Kept(cluster);
    await cluster.start(1, { first: [1], flags: ["--snapshot-entries", "100000", "--snapshot-bytes", "0"] });
    for (let count = 0; count < 250; count++) await kept.write("reading", "x".repeat(200));
    expect(await cluster.status(1)).toMatchObject({ snapshotIndex: 0 });
  });

  it("machine serve warns of a state that differs, without an open page and on it", async () => {
    const { member, notices } = await startMixed();
    const intervals = vi.spyOn(globalThis, "setInterval");
    onTestFinished(() => intervals.mockRestore());
    const served = await serveMachine(member, PROBE, { listen: "127.0.0.1:0" });
    onTestFinished(() => served.stop());
    const [passMinute] = intervals.mock.calls.find(([, ms]) => ms === 60_000) ?? [];
    const warning = async () => (await (await fetch(`${served.url}/v1/overview`)).json()).warning;
    expect(await warning()).toBeUndefined();

    vi.spyOn(member, "digest", "get").mockReturnValue("0".repeat(64));
    const notice = await eventually("the warning", () => {
      passMinute?.();
      return notices.find((message) => message.includes("states differ"));
    });
    expect(notice).toMatch(/at index \d+: 1 against [23]/);
    expect(await warning()).toContain("states differ");
  });
});
