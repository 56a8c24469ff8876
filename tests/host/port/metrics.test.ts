/** The metrics of a server. */

import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { type MetricSources, Metrics } from "../../../host/port/metrics.js";
import { emptyStats } from "../../../host/transport/tcp/context.js";
import { FakeNode } from "../server/api/v1/http-fixture.js";

function metricsOf(more: Partial<MetricSources> = {}): Metrics {
  const node = new FakeNode(
    1,
    [1, 2].map((id) => ({ id, raft: `h${id}:1`, http: `h${id}:2` })),
  );
  return new Metrics({
    status: () => node.status,
    health: () => node.health,
    report: () => ({ members: [] }),
    transport: emptyStats,
    storage: () => ({ syncs: 0, bytes: 0 }),
    store: () => ({ keys: 3, bytes: 30, usedBytes: 300, quotaBytes: 1000, revision: 9, watchers: 2 }),
    directory: tmpdir(),
    ...more,
  });
}

/** The samples of a metric. */
async function read(metrics: Metrics, name: string): Promise<string[]> {
  return (await metrics.text()).split("\n").filter((line) => line.startsWith(name));
}

test("each elected leader is counted once, also one that led before, and being without one is none", async () => {
  const metrics = metricsOf();
  const heard = [
    ...[
      [1, 1],
      [0, 1],
      [1, 1],
      [2, 2],
    ],
    ...[
      [0, 2],
      [2, 5],
    ],
  ] as const;
  for (const [leader, term] of heard) metrics.leaderChanged(leader, term);
  expect(await read(metrics, "metalraft_raft_leader_changes_total")).toEqual(["metalraft_raft_leader_changes_total 3"]);
});

test("a leader tells how far each follower is, and nobody else does", async () => {
  const address = { roles: 1, priority: 0, address: "" };
  const progress = { match: 0, next: 1, state: "PROBE", silentFor: 2500 } as const;
  const metrics = metricsOf({
    report: () => ({
      members: [
        { id: 1, ...address },
        { id: 2, ...address, progress },
      ],
    }),
  });
  const [lag] = await read(metrics, "metalraft_raft_follower_lag_entries");
  expect(lag).toMatch(/^metalraft_raft_follower_lag_entries\{member="2"\} \d+$/);
  expect(await read(metrics, "metalraft_raft_follower_silence_seconds")).toEqual([
    'metalraft_raft_follower_silence_seconds{member="2"} 2.5',
  ]);
  expect(await read(metricsOf(), "metalraft_raft_follower_lag_entries")).toEqual([]);
});

test("it says how full the disk is, what the store has, and how long syncs take", async () => {
  const metrics = metricsOf();
  metrics.observeSync(20);
  metrics.refused("no leader");
  expect(await read(metrics, "metalraft_disk_bytes")).toHaveLength(2);
  expect(await read(metrics, "metalraft_store_watchers")).toEqual(["metalraft_store_watchers 2"]);
  expect(await read(metrics, "metalraft_wal_sync_duration_seconds_sum")).toEqual([
    "metalraft_wal_sync_duration_seconds_sum 0.02",
  ]);
  expect(await read(metrics, "metalraft_http_refusals_total")).toEqual([
    'metalraft_http_refusals_total{reason="no leader"} 1',
  ]);
});

test("requests are counted by how long they took", async () => {
  const metrics = metricsOf();
  for (const seconds of [0.0005, 0.002, 0.002, 7]) metrics.observeRequest("GET", "kv", 200, seconds);
  metrics.observeRequest("GET", "kv", 404, 0.5);
  const name = "metalraft_http_request_duration_seconds";
  expect(await read(metrics, `# TYPE ${name}`)).toEqual([`# TYPE ${name} histogram`]);
  const found = (await read(metrics, name)).filter((line) => line.includes('status="200"'));
  const labels = 'method="GET",route="kv",status="200"';
  expect(found.slice(0, 3)).toEqual([
    `${name}_bucket{le="0.0005",${labels}} 1`,
    `${name}_bucket{le="0.001",${labels}} 1`,
    `${name}_bucket{le="0.0025",${labels}} 3`,
  ]);
  expect(found.slice(-4)).toEqual([
    `${name}_bucket{le="5",${labels}} 3`,
    `${name}_bucket{le="+Inf",${labels}} 4`,
    `${name}_sum{${labels}} 7.0045`,
    `${name}_count{${labels}} 4`,
  ]);
  expect(await read(metrics, `${name}_count`)).toHaveLength(2);
});

test("damage, repairs and states that differ are shown", async () => {
  const corruption = { index: 5, outliers: [2], disputed: [] };
  const metrics = metricsOf({
    health: () => ({ isDamaged: true, hasLostEntries: false, damageFound: 3, repairs: 2, corruption }),
  });
  const lines = await Promise.all(
    ["disk_dam", "disk_rep", "entries_lost", "corrupt"].map((name) => read(metrics, `metalraft_${name}`)),
  );
  expect(lines.flat()).toEqual([
    "metalraft_disk_damaged 1",
    "metalraft_disk_damage_found_total 3",
    "metalraft_disk_repairs_total 2",
    "metalraft_entries_lost 0",
    "metalraft_corrupt 1",
    "metalraft_corrupt_here 0",
  ]);
});
