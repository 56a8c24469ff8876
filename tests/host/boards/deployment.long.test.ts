/** Deployment among Node members in the boards' protocol. */

import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { type BoardMember, startBoardMember } from "../../../host/boards/board-member.js";
import type { DeploymentProgress } from "../../../host/boards/deployment/progress.js";
import { Header, MessageKind } from "../../../host/core/abi.js";
import { RaftNode } from "../../../host/node/raft-node.js";
import { UdpTransport } from "../../../host/transport/udp/udp.js";
import { buildMachine } from "../../../host/wasm-machine/compile.js";
import { readMachineFile } from "../../../host/wasm-machine/file.js";
import { type AnyWasmMachine, type TypedMachine, wasmMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { ignorePauses } from "../../support/clocks.js";
import { eventually, temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { COMPILE_TIMEOUT, sourceFile, type Tally } from "../wasm-machine/sources.js";

const patient = { timeout: 120_000 };
let [first, second, third, sibling]: Uint8Array[] = [];

beforeAll(async () => {
  const build = async (name: string, previous?: Uint8Array) =>
    (await buildMachine(`firmware/wasm/test/tally-${name}.ts`, previous && readMachineFile(previous))).bytes;
  first = await build("1");
  second = await build("2", first);
  third = await build("3", second);
  sibling = await build("large", first);
}, COMPILE_TIMEOUT);

/** Members 1 to 3 found the cluster, and 4 joins it. All are started with the first file. */
async function cluster<M extends AnyWasmMachine = Tally>(hasKey = true, file = first) {
  ignorePauses();
  const directory = temporaryDirectory();
  const keyFile = join(directory, "key");
  writeFileSync(keyFile, randomBytes(32).toString("hex"), { mode: 0o600 });
  const addresses = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  const members = Object.fromEntries(addresses.slice(0, 3).map((address, at) => [at + 1, address]));
  const start = async (id: number): Promise<BoardMember<M>> => {
    const member = await startBoardMember(wasmMachine<M>(file as Uint8Array), {
      id,
      listen: addresses[id - 1] ?? "",
      data: join(directory, `${id}`),
      electionTimeout: 300,
      onNotice: () => undefined,
      ...(id === 4 ? { join: addresses[0] ?? "" } : { members }),
      ...(hasKey && { keyFile }),
    });
    onTestFinished(() => member.stop());
    return member;
  };
  return start;
}

it("refuses a file without a key", async () => {
  const member = await (await cluster(false))(1);
  await expect(member.deploy(second as Uint8Array)).rejects.toMatchObject({ name: "DeploymentError", code: "no-key" });
});

it("starts no member beyond loopback without a key, and writes nothing", async () => {
  const options = { id: 1, listen: "0.0.0.0:7001", data: temporaryDirectory() };
  await expect(startBoardMember(wasmMachine(first as Uint8Array), options)).rejects.toThrow(/keyFile.*insecure/);
  expect(readdirSync(options.data)).toEqual([]);
});

it("refuses to deploy to a cluster that runs a file of format 1", patient, async () => {
  const start = await cluster(true, readFileSync("tests/e2e/boards/data-0.2.0/thermostat.wasm"));
  const [member] = [await start(1), await start(2)];
  await expect(member.deploy(second as Uint8Array, patient)).rejects.toThrow("runs a file of format 1: flash the next");
});

it("refuses bad files, waits for a member that is off, and serves one that joins with the first file", {
  timeout: COMPILE_TIMEOUT,
}, async () => {
  const [v1, v2, v3, other] = [first, second, third, sibling] as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
  const start = await cluster();
  let [one, two] = [await start(1), await start(2)];
  await one.commands.add({ amount: 13 }, patient);

  await expect(one.deploy(v2.subarray(0, -100))).rejects.toMatchObject({ name: "MachineFileError" });
  await expect(one.deploy("no such file.wasm")).rejects.toThrow("no such file.wasm");
  await expect(one.deploy(v3, patient)).rejects.toThrow("not built from the running machine");
  await expect(one.deploy(v2, patient)).rejects.toThrow(/13 is unlucky.*The old machine runs on/);
  await one.commands.add({ amount: 1 }, patient);

  const reports: DeploymentProgress[] = [];
  const statesOf = (progress?: DeploymentProgress) => progress?.members.map(({ state }) => state).join();
  const replaced = one.deploy(other, { ...patient, onProgress: (each) => reports.push(each) }).catch((error) => error);
  await eventually("the wait for 3", () => statesOf(reports.at(-1)) === "ready,ready,unreachable" || undefined);
  expect(reports[0]?.warnings.join()).toContain("arm");
  const aborted = new AbortController();
  const left = two.deploy(v2, { signal: aborted.signal }).catch((error) => error);
  expect(await replaced).toMatchObject({ code: "replaced" });
  aborted.abort();
  expect(await left).toMatchObject({ name: "AbortError" });

  // The deployment outlasts its caller, a snapshot and a restart.
  for (const member of [one, two]) await member.node.snapshot();
  await Promise.all([one.stop(), two.stop()]);
  [one, two] = [await start(1), await start(2)];
  expect(one.version).toBe(1);
  const three = await start(3);
  await eventually("the switch", () => [one, two, three].every(({ version }) => version === 2) || undefined);
  expect(await three.queries.migrated(undefined, patient)).toBe(1);
  await expect(one.deploy(v1, patient)).rejects.toMatchObject({ code: "refused" });

  expect(await three.deploy(v3, patient)).toMatchObject({ version: 3 });
  await two.stop();
  two = await start(2);
  const all = [one, two, three, await start(4)];
  for (const member of all) expect(await member.queries.total(undefined, patient)).toBe(14);
  expect(new Set(all.map(({ digest, version }) => `${version} ${digest}`))).toEqual(new Set([`3 ${one.digest}`]));
});

it("a member that joins with the first file gives the name of an enum's member its present number", {
  timeout: COMPILE_TIMEOUT,
}, async () => {
  const build = async (members: string, previous?: Uint8Array) => {
    const calls = ["export function put", "/** @query */\nexport function get"];
    const bodies = calls.map((call) => `${call}(size: Size): bool { return size == Size.Large; }`);
    const source = sourceFile([`enum Size { ${members} }`, ...bodies].join("\n"));
    return (await buildMachine(source, previous && readMachineFile(previous))).bytes;
  };
  type IsLarge = (input: { size: string }) => boolean;
  const old = await build("Small, Large");
  const next = await build("Tiny, Small, Large", old);
  const start = await cluster<TypedMachine<{ put: IsLarge }, { get: IsLarge }>>(true, old);
  const [one] = await Promise.all([start(1), start(2), start(3)]);
  await one.deploy(next, patient);
  const { commands, queries } = await start(4);
  const input = { size: "Large" };
  const results = Promise.all([commands.put(input, patient), queries.get(input, patient)]);
  input.size = "Small";
  expect(await results).toEqual([true, true]);
});

it("a leader catches up an empty voter that the majority needs after a switch, even with a full log", {
  timeout: COMPILE_TIMEOUT,
}, async () => {
  const { send } = UdpTransport.prototype;
  // Member 3 says hello, and gets no entries.
  const lossy = vi.spyOn(UdpTransport.prototype, "send").mockImplementation(function (this: UdpTransport, to, message) {
    if (to !== 3 || message[Header.kind] !== MessageKind.APPEND) send.call(this, to, message);
  });
  onTestFinished(() => lossy.mockRestore());
  const start = await cluster(false, second);
  const [one, two] = [await start(1), await start(2)];
  await one.catchUp();
  const three = await start(3);
  const leader = await eventually("the switch", () =>
    [one, two].find((each) => each.node.isLeader && each.version === 2),
  );
  const stopped = (leader === one ? two : one).node.stop();
  // These use up the limit on uncommitted bytes. The machine refuses them.
  for (const length of [1000, 1000, 1000, 1000]) leader.node.propose(new Uint8Array(length)).catch(() => undefined);
  await stopped;
  expect(three.node.status.lastIndex).toBe(0);
  lossy.mockRestore();
  expect(await three.commands.add({ amount: 1 }, { timeout: 30_000 })).toBe(1);
});

it("a leader stops although its snapshot after a switch waits for a change of members", {
  timeout: COMPILE_TIMEOUT,
}, async () => {
  const start = await cluster(false, second);
  const members = [await start(1), await start(2), await start(3)];
  // No snapshot is taken until the change is pending.
  const snapshot = vi.spyOn(RaftNode.prototype, "snapshot").mockRejectedValue(new Error("not yet"));
  onTestFinished(() => snapshot.mockRestore());
  const leader = await eventually("the switch", () => members.find((each) => each.node.isLeader && each.version === 2));
  await leader.commands.add({ amount: 1 }, patient);
  const silent = vi.spyOn(UdpTransport.prototype, "send").mockReturnValue(undefined);
  onTestFinished(() => silent.mockRestore());
  leader.node.addMember({ id: 4, address: "127.0.0.1:1" }, { promote: false }).catch(() => undefined);
  await eventually("the change", () => leader.node.status.changePending || undefined);
  await Promise.all(members.filter((each) => each !== leader).map(({ node }) => node.stop()));
  snapshot.mockRestore();
  await leader.stop();
  expect(leader.node.status).toMatchObject({ running: false, snapshotIndex: 0 });
});

it("a leader catches up a voter that starts after an early snapshot, in a log that began with version 2", {
  timeout: COMPILE_TIMEOUT,
}, async () => {
  const start = await cluster(false, third);
  const pair = [await start(1), await start(2)];
  for (const member of pair) await member.commands.add({ amount: 1 }, patient);
  for (const member of pair) await member.node.snapshot();
  await (await eventually("a follower", () => pair.find(({ node }) => !node.isLeader))).stop();
  const three = await start(3);
  expect(await three.commands.add({ amount: 1 }, { timeout: 30_000 })).toBe(3);
});
