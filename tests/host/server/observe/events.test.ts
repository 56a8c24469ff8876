/** The log lines for a node's events. */

import { X509Certificate } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { pino } from "#included/pino";
import { NodeFailedError } from "../../../../host/node/errors.js";
import { DiskSpaceMonitor } from "../../../../host/server/observe/monitors/disk-space.js";
import { NodeEvents } from "../../../../host/server/observe/monitors/node-events.js";
import { PeerMonitor } from "../../../../host/server/observe/monitors/peers.js";
import { StoreSpaceMonitor } from "../../../../host/server/observe/monitors/store-space.js";
import { CertificateExpiryMonitor } from "../../../../host/transport/tls/certificate-expiry.js";
import { TestAuthority } from "../../transport/certificates.js";

function eventsOf(monitorsPeers = true) {
  const lines: Record<string, unknown>[] = [];
  const log = pino({ base: {}, timestamp: false }, { write: (line: string) => void lines.push(JSON.parse(line)) });
  const traceOf = (change: string) => (change === "members" ? "7ace" : undefined);
  return { lines, events: new NodeEvents({ id: 1, log, monitorsPeers, traceOf }) };
}

const member = (id: number, roles = 1) => ({ id, roles, priority: 0, address: `10.0.0.${id}:1` });

test("a change of members says who was added, removed and changed, and which request did it", () => {
  const { events, lines } = eventsOf();
  // What the log contains at the start is no change.
  events.configuration({ joint: false, autoLeave: false, members: [member(1)] });
  events.started([member(1), member(2)], {});
  events.configuration({ joint: false, autoLeave: false, members: [member(1), member(2)] });
  // Node 1 stays a voter, and node 2 is leaving.
  events.configuration({ joint: true, autoLeave: true, members: [member(1, 3), member(2, 2), member(4)] });
  events.configuration({ joint: false, autoLeave: false, members: [member(1), member(4)] });
  expect(lines.map(({ event }) => event)).toEqual(["started", "members-changed", "members-changed"]);
  expect(lines[1]).toMatchObject({ added: [4], removed: [], changed: [2], members: [1, 2, 4], trace_id: "7ace" });
  expect(lines[2]).toMatchObject({ added: [], removed: [2], changed: [], members: [1, 4] });
});

test("a slow disk is mentioned once a minute, and one that hangs only as such", () => {
  const { events, lines } = eventsOf();
  events.synced(20);
  for (let i = 0; i < 5; i++) events.synced(800);
  events.notice({ kind: "disk-hangs", message: "nothing becomes durable" }, true);
  events.synced(9000);
  events.notice({ kind: "disk-hangs", message: "it works again" }, false);
  expect(lines).toMatchObject([
    { level: 40, event: "disk-slow", ms: 800 },
    { level: 50, event: "disk-hangs", msg: "nothing becomes durable" },
    { level: 30, event: "disk-works", msg: "it works again" },
  ]);
});

test("a node that stops says whether its disk is full", () => {
  const { events, lines } = eventsOf();
  const full = Object.assign(new Error("ENOSPC: no space left on device"), { code: "ENOSPC" });
  const cause = new Error("cannot write: no space left (ENOSPC)", { cause: full });
  events.failed(new NodeFailedError("storage failed", { cause }));
  events.failed(new NodeFailedError("storage failed", { cause: new Error("EIO") }));
  expect(lines).toMatchObject([
    { level: 60, event: "disk-full" },
    { level: 60, event: "failed" },
  ]);
});

test("a full store is mentioned once, and room in it when it lasts", () => {
  const { events, lines } = eventsOf();
  let problem: string | undefined;
  const watch = new StoreSpaceMonitor({
    problem: () => problem,
    onFull: (reason) => events.storeFull(reason),
    onRoom: () => events.storeHasRoom(),
  });
  const look = (times: number, found?: string) => {
    problem = found;
    for (let i = 0; i < times; i++) watch.look();
    return lines.splice(0).map(({ event, level, msg }) => [level, event, msg]);
  };
  const full = "the keys take 10 bytes, and may take 10: delete some";
  expect(look(20)).toEqual([]);
  expect(look(3, full)).toEqual([[40, "store-full", full]]);
  // Somebody deletes a key, and writes another.
  expect([...look(3), ...look(3, full)]).toEqual([]);
  expect(look(60)).toEqual([[30, "store-has-room", "the store has room again"]]);
});

test("a member is lost after a while without a connection, and back with the next", () => {
  const { events, lines } = eventsOf();
  let connected = [2];
  const watch = new PeerMonitor({
    members: () => [2, 3],
    connected: () => connected,
    onLost: (peer) => events.peerLost(peer),
    onConnected: (peer) => events.peerConnected(peer),
  });
  const look = (times: number) => {
    for (let i = 0; i < times; i++) watch.look();
    return lines.splice(0).map(({ event, peer, reason }) => [event, peer, ...(reason === undefined ? [] : [reason])]);
  };
  expect(look(2)).toEqual([["peer-connected", 2]]);
  events.connection({ kind: "connect-failed", message: "connection refused", peer: 3 });
  expect(look(10)).toEqual([["peer-lost", 3, "connection refused"]]);
  // A moment without a connection is no event.
  connected = [];
  expect(look(2)).toEqual([]);
  connected = [2, 3];
  expect(look(5)).toEqual([["peer-connected", 3]]);
});

test.each([0, 1, 2])("the first connection to a member is an event, also after %i looks without one", (looks) => {
  const connected: number[] = [];
  const seen: string[] = [];
  const watch = new PeerMonitor({
    members: () => [2],
    connected: () => connected,
    onLost: () => seen.push("lost"),
    onConnected: () => seen.push("connected"),
  });
  for (let i = 0; i < 5; i++) {
    if (i === looks) connected.push(2);
    watch.look();
  }
  expect(seen).toEqual(["connected"]);
});

test("where connections are not watched, each notice is a line", () => {
  const { events, lines } = eventsOf(false);
  events.connection({ kind: "connect-failed", message: "no such host", peer: 3 });
  events.connection({ kind: "refused", message: "another cluster" });
  expect(lines).toMatchObject([
    { event: "connect-failed", peer: 3, msg: "no such host" },
    { event: "refused", msg: "another cluster" },
  ]);
});

test("a disk that fills up is mentioned once, and again after there was room", async () => {
  const sizes = [50, 9, 8, 12, 9, 16, 5];
  const told: number[] = [];
  const measure = async () => ({ free: sizes.shift() ?? 0, size: 100 });
  const watch = new DiskSpaceMonitor({ measure, onNearlyFull: ({ free }) => told.push(free) });
  while (sizes.length > 0) await watch.look();
  expect(told).toEqual([9, 5]);
  await new DiskSpaceMonitor({
    measure: () => Promise.reject(new Error("ENOSYS")),
    onNearlyFull: () => expect.unreachable(),
  }).look();
});

test("every event is in the manual", () => {
  const sources = readdirSync("host", { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".ts"));
  const text = sources.map((name) => readFileSync(`host/${name}`, "utf8")).join("\n");
  const names = [...text.matchAll(/(?:#say\("\w+", |log\.\w+\(\{ event: )"([a-z-]+)"/g)].map(([, name]) => name);
  expect(names.length).toBeGreaterThan(15);
  const manual = ["reference/monitoring", "reference/repair", "guide/repair", "guide/troubleshooting"]
    .map((page) => readFileSync(`docs/${page}.md`, "utf8"))
    .join("\n");
  expect(names.filter((name) => !manual.includes(`\`${name}\``))).toEqual([]);
});

test("certificates that end within 30 days are mentioned once a day, until they are renewed", () => {
  const { ca, cert } = new TestAuthority(60).credentials(1).current.options;
  const { events, lines } = eventsOf();
  const watch = new CertificateExpiryMonitor({
    current: () => ({ options: { ca, cert } }),
    onEndingSoon: (end, days) => events.certificatesEnd(end, days),
  });
  const end = Date.parse(new X509Certificate(String(cert)).validTo);
  for (const left of [31, 29.5, 29.1, 2.5, 31, 2.5]) watch.look(end - left * 86_400_000);
  expect(lines).toMatchObject([29, 2, 2].map((days) => ({ level: 40, event: "certificates-end", days })));
});

test("renewed certificates are good news, and refused ones are not", () => {
  const { events, lines } = eventsOf();
  events.credentials("new connections use the new files", false);
  events.credentials("the certificate has expired", true);
  expect(lines).toMatchObject([
    { level: 30, event: "certificates-renewed" },
    { level: 50, event: "certificates-refused" },
  ]);
});
