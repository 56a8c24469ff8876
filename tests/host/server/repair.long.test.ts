/** Servers with damaged files, and with a state that differs. */

import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { Server } from "../../../host/server/server.js";
import { longTest } from "../../support/extent.js";
import { eventually } from "../../support/processes/harness.js";
import { falsify } from "../storage/falsify.js";
import { freeNodePorts, Nodes } from "./service/nodes.js";

const IDS = [1, 2, 3];

async function get(server: Server, url: string): Promise<string> {
  const { body, status } = await server.handle({ method: "GET", url });
  return `${status} ${body}`;
}

/** Three stopped servers, each of which has the keys 1 to 3 in its first segment. */
async function stoppedCluster(): Promise<Nodes> {
  const nodes = new Nodes(await freeNodePorts(3));
  const servers = await Promise.all(IDS.map((id) => nodes.start(id)));
  const leader = servers[(await nodes.leader()) - 1] as Server;
  await eventually("identities", () => servers.every(({ identity }) => identity !== 0n) || undefined);
  // Each member of a new cluster takes a snapshot, which must not cover the keys.
  await eventually("snapshots", () => servers.every(({ status }) => status.snapshotIndex > 0) || undefined);
  for (const id of IDS)
    expect((await leader.handle({ method: "PUT", url: `/v1/kv/${id}`, body: `value-${id}` })).status).toBe(200);
  for (const server of servers) expect(await get(server, "/v1/kv/3")).toBe("200 value-3");
  for (const id of IDS) await nodes.stop(id);
  return nodes;
}

function change(file: string, from: string, to: string): void {
  const bytes = readFileSync(file);
  bytes.write(to, bytes.indexOf(from));
  writeFileSync(file, bytes);
}

test("servers heal their logs and node.json, and count it", async () => {
  const nodes = await stoppedCluster();
  for (const id of IDS) change(`${nodes.directory}/${id}/wal-0000000001.log`, `value-${id}`, "V");
  const intact = readFileSync(`${nodes.directory}/1/node.json`, "utf8");
  change(`${nodes.directory}/1/node.json`, '"id": 1', '"id": 3');
  const first = await nodes.start(1);
  expect(await get(first, "/readyz")).toBe("503 this node waits for the repair of its disk\n");
  expect(await get(first, "/metrics")).toContain("\nmetalraft_disk_damaged 1\n");
  expect(readFileSync(`${nodes.directory}/1/node.json`, "utf8")).toBe(intact);
  for (const server of [first, await nodes.start(2), await nodes.start(3)]) {
    await server.node.repaired();
    for (const id of IDS) expect(await get(server, `/v1/kv/${id}`)).toBe(`200 value-${id}`);
    expect(await get(server, "/metrics")).toContain(`\nmetalraft_disk_repairs_total ${server === first ? 2 : 1}\n`);
  }
});

function keepOnly(directory: string, kept: RegExp): void {
  for (const name of readdirSync(directory)) if (!kept.test(name)) rmSync(`${directory}/${name}`);
}

test.each([/^node\.json$/, /^node\.json\.copy$/])(
  "a server with only %s elects nobody, and is repaired",
  async (kept) => {
    const nodes = await stoppedCluster();
    keepOnly(`${nodes.directory}/1`, kept);
    const [damaged, second] = [await nodes.start(1), await nodes.start(2)];
    expect(await get(damaged, "/readyz")).toBe("503 this node waits for the repair of its disk\n");
    expect([damaged.status.running, second.status.leader]).toEqual([false, 0]);
    expect(damaged.identity).toBe(second.identity);
    await nodes.start(3);
    expect(await damaged.node.repaired()).toBe(true);
    await nodes.stop(2);
    for (const id of IDS)
      await eventually("a read", async () => (await get(damaged, `/v1/kv/${id}`)) === `200 value-${id}` || undefined);
  },
);

test("a new cluster starts although a member has only node.json", async () => {
  const nodes = new Nodes(await freeNodePorts(3));
  await nodes.start(1);
  await nodes.stop(1);
  keepOnly(`${nodes.directory}/1`, /^node\.json$/);
  const [first] = (await Promise.all(IDS.map((id) => nodes.start(id)))) as [Server];
  expect(await first.node.repaired()).toBe(true);
  await eventually("a leader", () => first.status.leader || undefined);
});

test.each([
  { kept: /^node\.json$|last-batch/, listen: {} },
  { kept: /^node\.json$/, listen: { listen: undefined } },
])("a server with only $kept stops if it knows that it is alone, and creates no log", async ({ kept, listen }) => {
  const nodes = new Nodes(await freeNodePorts(1));
  const config = { electionTimeout: 100, ...listen };
  const server = await nodes.start(1, config);
  await eventually("a commit", () => server.status.commit > 0 || undefined);
  await nodes.stop(1);
  keepOnly(`${nodes.directory}/1`, kept);
  const before = readdirSync(`${nodes.directory}/1`);
  await expect(nodes.start(1, config)).rejects.toThrow(/no other member.* is missing.*forgotten its vote/);
  expect(readdirSync(`${nodes.directory}/1`)).toEqual(before);
});

test.each([{ origin: "joined", members: [] } as const, {}])(
  "a server that has only node.json, and may have had peers, waits for them: %j",
  async (start) => {
    const nodes = new Nodes(await freeNodePorts(1));
    const config = { ...start, electionTimeout: 100 };
    await nodes.start(1, config);
    await nodes.stop(1);
    keepOnly(`${nodes.directory}/1`, /^node\.json$/);
    expect(await get(await nodes.start(1, config), "/readyz")).toBe("503 this node waits for the repair of its disk\n");
  },
);

test("a majority that waits for its repair shows its status and metrics", async () => {
  const nodes = await stoppedCluster();
  for (const id of [1, 2]) change(`${nodes.directory}/${id}/wal-0000000001.log`, "value-1", "V");
  for (const server of await Promise.all([1, 2].map((id) => nodes.start(id, { statusWithoutQuorum: false })))) {
    await eventually("its status", async () => (await get(server, "/v1/status")).startsWith("200") || undefined);
    expect(await get(server, "/metrics")).toContain("\nmetalraft_disk_damaged 1\n");
    expect(await get(server, "/readyz")).toBe("503 this node waits for the repair of its disk\n");
  }
});

longTest("a wrong value under a right checksum raises CORRUPT, and is never served", async () => {
  const nodes = await stoppedCluster();
  falsify(`${nodes.directory}/3/wal-0000000001.log`, "value-2", "wrong-2");
  const [sound, , odd] = (await Promise.all(IDS.map((id) => nodes.start(id)))) as [Server, Server, Server];
  await eventually("the alarm", () => (odd.node.isCorrupt && sound.node.health.corruption) || undefined);
  for (const server of [sound, odd]) {
    const { body } = await server.handle({ method: "POST", url: "/v3/maintenance/alarm", body: "{}" });
    expect(JSON.parse(`${body}`).alarms).toEqual([{ memberID: "3", alarm: "CORRUPT" }]);
    // The odd one asks the leader.
    expect(await get(server, "/v1/kv/2")).toBe("200 value-2");
  }
  for (const url of ["/v1/kv/2?consistency=local", "/v1/keys?key=2", "/v1/keys?key=2&consistency=local", "/readyz"]) {
    expect(await get(odd, url), url).toMatch(/^503 .*differs/);
  }
  const range = JSON.stringify({ key: btoa("2"), serializable: true });
  expect((await odd.handle({ method: "POST", url: "/v3/kv/range", body: range })).status).toBe(503);
});

longTest("if no majority of the servers agrees, only one of them serves", async () => {
  const nodes = await stoppedCluster();
  for (const id of [2, 3]) falsify(`${nodes.directory}/${id}/wal-0000000001.log`, "value-2", `wrong-${id}`);
  const servers = await Promise.all(IDS.map((id) => nodes.start(id)));
  const serving = () => servers.filter(({ node }) => !node.isCorrupt);
  const winner = await eventually("the verdict", () => (serving().length === 1 ? serving()[0] : undefined));
  await eventually("the winner's lead", () => winner.node.isLeader || undefined);
  const responses = await Promise.all(servers.map((server) => get(server, "/v1/kv/2?consistency=local")));
  expect(responses.filter((response) => response.startsWith("200"))).toHaveLength(1);
  expect(await get(winner, "/v1/status")).toMatch(/"release":"[\d.]+","clusterVersion":\d+,"tlsMode":"off"/);
});
