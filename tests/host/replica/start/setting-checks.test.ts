/** The checks of settings that cannot work in a cluster, or would lose its data. */

import { expect, it, onTestFinished } from "vitest";
import { defineMachine, type ReplicaNotice, type ReplicaOptions, startReplica } from "../../../../host/index.js";
import { checkLoopback, checkWildcard } from "../../../../host/replica/start/setting-checks.js";
import { startServer } from "../../../../host/server/index.js";
import { freePorts } from "../../../support/processes/ports.js";

const HOSTS: Record<string, string> = { debian: "127.0.1.1", local: "::1", near: "10.0.0.1", far: "10.0.0.2" };
const names = {
  find: async (host: string) =>
    HOSTS[host] === undefined ? Promise.reject(new Error("no such name")) : [{ address: HOSTS[host], family: 4 }],
};

it.each([
  ["debian:1", "debian:1", ["local:2", "far:1"], /127\.0\.1\.1.* far:1 .*"0\.0\.0\.0:1"/],
  ["debian:1", "debian:1", ["not-started:1"], /not-started:1/],
  ["localhost:1", "localhost:1", ["far:1"], /is a loopback address/],
  ["debian:1", "0.0.0.0:1", ["far:1"], /^$/],
  ["near:1", "127.0.0.1:1", ["far:1"], /^$/],
  ["near:1", "near:1", ["far:1"], /^$/],
  ["debian:1", "debian:1", ["local:2", "127.0.0.1:3"], /^$/],
])("a member at %s that listens on %s, with the peers %j", async (address, listen, peers, message) => {
  expect((await checkLoopback({ id: 1, address, listen }, peers, names))?.message ?? "").toMatch(message);
});

it.each<ReplicaOptions>([
  { data: undefined },
  { id: 1, members: { 1: "127.0.0.1:1", 2: "127.0.0.1:2" } },
  { id: 2, join: "127.0.0.1:1" },
  { address: "127.0.0.1:1" },
])("a replica with the options %o needs data", async (options) => {
  const machine = defineMachine({ name: "m", initial: () => ({}), commands: { run() {} } });
  await expect(startReplica(machine, options)).rejects.toThrow("give a directory, or data: null");
});

it("a server refuses an unset data, and runs in memory with null", async () => {
  await expect(startServer({ data: undefined as never })).rejects.toThrow("give a directory, or data: null");
  await (await startServer({ data: null })).stop();
});

it.each([
  ...["0.0.0.0", "0", "[::]", "[::0]", "[0:0:0:0:0:0:0:0]", "[::ffff:0.0.0.0]"].map((host) => [host, true]),
  ...["10.0.0.0", "[::1]", "[::ffff:10.0.0.1]", "[ffff::]", "host0"].map((host) => [host, false]),
])("the address %s is a wildcard: %s", (host, isWildcard) => {
  expect(checkWildcard({ id: 1, address: `${host}:7001` }) !== undefined).toBe(isWildcard);
});

it("a member that joins with a wildcard as its address is warned, and works on one computer", async () => {
  const machine = defineMachine({ name: "m", initial: () => ({}), commands: { run: () => "done" } });
  const [seed, port] = await freePorts(2);
  const notices: string[] = [];
  const onNotice = ({ kind, message }: ReplicaNotice) => kind === "wrong-address" && notices.push(message);
  const first = await startReplica(machine, { address: `127.0.0.1:${seed}`, data: null, onNotice });
  onTestFinished(() => first.stop());
  const addresses = { address: `0.0.0.0:${port}`, listen: `127.0.0.1:${port}`, join: first.address };
  const second = await startReplica(machine, { id: 2, ...addresses, data: null, onNotice });
  onTestFinished(() => second.stop());
  expect(await second.commands.run()).toBe("done");
  expect(notices).toEqual([expect.stringContaining(`member 2 has the address 0.0.0.0:${port}, at which`)]);
});
