/** `metalraft resync`, from the command line to the members. */

import { join } from "node:path";
import { PassThrough } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { RELEASE } from "../../../host/base/release.js";
import { defineMachine, type ReplicaOptions, startReplica } from "../../../host/index.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { NEWEST_CLUSTER_VERSION } from "../../../host/replica/state/cluster-version.js";
import { serveReplica } from "../../../host/server/index.js";
import { ignorePauses, until } from "../../support/clocks.js";
import { runCli, temporaryDirectory } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { complaintOf, responseOf, writtenBy } from "../cli/complaint.js";

const TOKEN = "a token for administrators";

/** @param claimOf the owner that the command `claim` stores on a member */
async function startThree(claimOf: (id: number) => number, optionsOf: (id: number) => ReplicaOptions = () => ({})) {
  ignorePauses();
  const members = Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const start = async (id: number) => {
    const machine = defineMachine({
      name: "owner",
      initial: () => ({ owner: 0 }),
      commands: { claim: (state) => (state.owner = claimOf(id)) },
      queries: { owner: ({ owner }) => owner },
    });
    const replica = await startReplica(machine, {
      id,
      members,
      data: null,
      onNotice: () => undefined,
      ...optionsOf(id),
    });
    onTestFinished(() => replica.stop());
    return replica;
  };
  const replicas = await Promise.all([start(1), start(2), start(3)]);
  await until(() => replicas.every(({ isReady }) => isReady));
  return replicas;
}

/** Runs a command as if on a terminal, whose user presses only Enter. */
async function onTerminal(run: () => Promise<string>): Promise<string> {
  const keyboard = Object.assign(new PassThrough().end("\n"), { isTTY: true });
  const stdin = vi.spyOn(process, "stdin", "get").mockReturnValue(keyboard as never);
  const { isTTY } = process.stdout;
  process.stdout.isTTY = true;
  return run().finally(() => {
    stdin.mockRestore();
    process.stdout.isTTY = isTTY;
  });
}

it("resync needs an administrator, mends the running members, and names the one that is down", async () => {
  const replicas = await startThree((id) => id);
  const [first, , third] = replicas;
  await first.commands.claim();
  const served = await serveReplica(first, { listen: "127.0.0.1:0", adminToken: TOKEN });
  onTestFinished(() => served.stop());
  const resync = (...args: string[]) =>
    runCli(["resync", "--node", `127.0.0.1:${served.port}`, "--token", TOKEN, ...args]);
  const post = async (body: string, token: string) =>
    (await fetch(`${served.url}/v1/resync`, { method: "POST", body, headers: { authorization: `Bearer ${token}` } }))
      .status;

  expect([await post('{"from":2}', "another"), await post('{"from":"two"}', TOKEN)]).toEqual([401, 400]);
  expect((await resync("--from", "9")).stderr).toContain("the cluster has no member 9");
  expect(JSON.parse((await resync("--from", "2", "--yes", "--json")).stdout)).toEqual({
    from: 2,
    copied: [1, 3],
    down: [],
  });
  expect(replicas.map(({ isReady }) => isReady)).toEqual([true, true, true]);
  expect(await Promise.all(replicas.map(({ queries }) => queries.owner()))).toEqual([2, 2, 2]);

  await third.stop();
  await first.commands.claim();
  expect(await resync("--from", "1")).toMatchObject({ code: 1, stdout: expect.stringContaining("from member 3") });
  expect(await replicas[1].queries.owner()).toBe(1);
});

it("status names a difference, and a resync from the member that differs needs consent, and can be undone", async () => {
  const directory = temporaryDirectory();
  const claimOf = (id: number) => (id === 3 ? 13 : 7);
  const replicas = await startThree(claimOf, (id) => ({ data: join(directory, `data-${id}`) }));
  const [first, second, third] = replicas;
  const served = await serveReplica(first, { listen: "127.0.0.1:0" });
  onTestFinished(() => served.stop());
  const resync = (from: number) => ["resync", "--from", `${from}`, "--node", `127.0.0.1:${served.port}`];
  const metrics = async () => (await fetch(`${served.url}/metrics`)).text();
  const alarms = async () => (await metrics()).match(/(?<=^metalraft_(corrupt|members_differ) )\d/gm);
  const compare = async () => {
    await replicas.find(({ isLeader }) => isLeader)?.node.compareStates();
    return third.node.isCorrupt;
  };
  await first.commands.claim();
  await expect.poll(alarms).toEqual(["1", "1"]);
  await expect.poll(compare).toBe(true);

  expect(await onTerminal(() => complaintOf(resync(3)))).toMatch(/the one that differs.*\[y\/N\].*nothing was done/s);
  expect(await complaintOf(resync(3))).toContain("add --yes");
  const unasked = await fetch(`${served.url}/v1/resync`, { method: "POST", body: '{"from": 3}' });
  expect([unasked.ok, await unasked.text()]).toEqual([false, expect.stringContaining("differs from the others")]);
  expect(await second.queries.owner()).toBe(7);
  const shown = await responseOf(["status", "--node", `127.0.0.1:${served.port}`]);
  expect(shown).toContain('nodes 1, 2 agree; node 3 agrees with no other; the difference is in field "owner"');
  expect(shown).toContain(
    `on nodes 1, 2, 3: release ${RELEASE}, cluster version ${NEWEST_CLUSTER_VERSION}, TLS mode off`,
  );
  expect(await metrics()).toContain(`metalraft_member_info{release="${RELEASE}",tls_mode="off"} 1`);
  expect(await metrics()).toContain(`metalraft_cluster_version ${NEWEST_CLUSTER_VERSION}`);
  expect((await writtenBy([...resync(3), "--yes"], 0)).stderr).toContain("warning: member 3 is the one that differs");
  expect(await second.queries.owner()).toBe(13);
  expect(await alarms()).toEqual(["0", "0"]);
  expect(await onTerminal(() => responseOf(resync(1)))).toBe("all members already have the state of member 1\n");

  await Promise.all(replicas.map((replica) => replica.stop()));
  const restore = join(directory, "data-1", "before-resync-1.backup");
  const restored = await startThree(claimOf, (id) => ({ data: join(directory, `restored-${id}`), restore }));
  expect(await Promise.all(restored.map(({ queries }) => queries.owner()))).toEqual([7, 7, 7]);
});

it("remove keeps the only member with a state, and warns if that member is down", async () => {
  const replicas = await startThree((id) => id);
  const [first, second] = replicas;
  const served = await Promise.all(replicas.map((replica) => serveReplica(replica, { listen: "127.0.0.1:0" })));
  for (const each of served) onTestFinished(() => each.stop());
  const remove = (through: number, ...flags: string[]) =>
    runCli(["remove", "1", ...flags, "--node", `127.0.0.1:${served[through - 1]?.port}`]);
  await first.commands.claim();
  vi.spyOn(first.node, "renewSnapshot").mockRejectedValue(new Error("the disk is busy"));
  await (first as unknown as RunningReplica).operations.resync(1, 10_000);
  await until(() => first.isLeader);
  expect((await remove(1, "--timeout", "3")).stderr).toContain("the state of member 1 yet. Trying again");
  expect(second.members).toHaveLength(3);
  await first.stop();
  expect(await remove(2)).toMatchObject({ code: 0, stderr: expect.stringContaining("keep the data of node 1") });
});

/** Starts three members, of which the third differs and follows. */
async function startWithOutlier() {
  const [first, second, third] = await startThree((id) => (id === 3 ? 7 : 1));
  await first.commands.claim();
  await vi.waitUntil(async () => {
    await [first, second, third].find(({ isLeader }) => isLeader)?.node.compareStates();
    return third.node.isCorrupt;
  }, 10_000);
  await until(() => first.isLeader || second.isLeader);
  return { first, third };
}

it("remove works through the member that differs", async () => {
  const { first, third } = await startWithOutlier();
  const served = await serveReplica(third, { listen: "127.0.0.1:0" });
  onTestFinished(() => served.stop());
  expect(await runCli(["remove", "3", "--node", `127.0.0.1:${served.port}`])).toMatchObject({ code: 0 });
  await until(() => first.members.length === 2);
});

it.each(["differs", "awaits a resync"])("remove can leave only a member that %s, with a warning", async (kind) => {
  const { first, third } = await startWithOutlier();
  const served = await serveReplica(first, { listen: "127.0.0.1:0" });
  onTestFinished(() => served.stop());
  if (kind !== "differs") {
    vi.spyOn(first.node, "renewSnapshot").mockRejectedValue(new Error("the disk is busy"));
    await (first as unknown as RunningReplica).operations.resync(1, 10_000);
  }
  const flags = ["--node", `127.0.0.1:${served.port}`, ...(kind === "differs" ? [] : ["--force"])];
  const { code, stderr } = await runCli(["remove", "1", "2", ...flags]);
  expect([code, stderr]).toEqual([0, expect.stringContaining("keep the data of nodes 1, 2")]);
  await until(() => third.isReady);
  expect(await third.queries.owner()).toBe(7);
});
