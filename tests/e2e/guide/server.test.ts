/** The commands of the README and the guide for the key-value server, as their pages have them. */

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { eventually } from "../../support/processes/harness.js";
import { PASSWORD, Reader } from "./reader.js";
import { type Command, commands } from "./snippets.js";

const NODE_1 = "--node 10.0.0.1:8101";
/** The flags of a node that bootstraps a cluster of one. */
const ALONE = "--cluster demo --data data/1 --listen 10.0.0.1:8201 --http 10.0.0.1:8101 --bootstrap";

/** The commands of a block, with a text in place of the page's ellipsis or example. */
function filled(block: readonly Command[], gap: string, text: string): Command[] {
  return block.map(({ line, shown }) => ({ line: line.replace(gap, text), shown }));
}

test("README, keys.md and etcd.md: the cluster of npm start", async () => {
  const reader = new Reader();
  await reader.startCluster();
  await reader.type(...commands("README", "/v1/kv/greeting"));
  await reader.type("metalraft put app/a 1", "metalraft put app/b 2", ...commands("keys", "--keys-only"));
  const { revision } = JSON.parse(await reader.type("metalraft get greeting --json"));
  await reader.type(...filled(commands("keys", "--if-revision"), "revision 7", `revision ${revision}`));
  reader.write("report.sh", '#!/bin/sh\necho "report $1 $METALRAFT_LOCK_REVISION"\n');
  expect(await reader.type(...commands("keys", "metalraft lock"))).toMatch(/^report --all \d+$/m);

  await reader.type(...commands("etcd", "etcdctl put"), ...commands("etcd", "snapshot save"));
  await reader.stopServers();
  await reader.type("metalraft serve --data data/1");
  expect(await reader.type("metalraft get greeting")).toBe("hello\n");
});

test("etcd.md: moving from etcd", async () => {
  const reader = new Reader();
  const [clients, peers] = ["http://10.0.0.1:2379", "http://10.0.0.1:2380"];
  await reader.type(
    `etcd --listen-client-urls ${clients} --advertise-client-urls ${clients} --listen-peer-urls ${peers} --initial-advertise-peer-urls ${peers} --initial-cluster default=${peers}`,
    `etcdctl --endpoints ${clients} put moved here`,
    "metalraft serve --id 1 --cluster demo --data data/1 --listen 127.0.0.1:8201 --http 127.0.0.1:8101 --bootstrap",
    ...commands("etcd", "metalraft import"),
  );
  expect(await reader.type("metalraft get moved")).toBe("here\n");
});

test("operations.md: growing, a disaster, traces, and a restored backup", async () => {
  const reader = new Reader();
  await reader.type(...commands("operations", "openssl rand"), "metalraft certs");
  await reader.type(...commands("operations", "metalraft create"), `metalraft put kept yes ${NODE_1}`);
  expect(await reader.type(...commands("operations", "metalraft members"))).toMatch(/^2\b.*voter/m);
  const curl = "curl -s --cacert certs/ca.pem --cert certs/client.pem --key certs/client-key.pem";
  expect(await reader.type(`${curl} https://10.0.0.1:8101/metrics`)).toContain("metalraft_cluster_identity{");
  await reader.stopServers();

  const [look = ""] = commands("operations", "node 1 has term");
  await reader.typeFailing(look);
  await reader.type(...commands("operations", "8101 --yes"));
  expect(await reader.type(`metalraft get kept ${NODE_1}`)).toBe("yes\n");
  await reader.stopServers();

  await reader.type(...commands("operations", "--otlp"));
  await reader.elected();
  const [backUp = "", ...restore] = commands("operations", "metalraft backup");
  await reader.type(backUp);
  await reader.stopServers();
  await reader.type("rm -r data", ...restore);
  expect(await reader.type(`metalraft get kept ${NODE_1}`)).toBe("yes\n");
});

test("repair.md: lost entries", async () => {
  const reader = new Reader();
  await reader.type(`metalraft serve --id 1 ${ALONE}`);
  // A new cluster takes a snapshot, which must not cover the damaged entry.
  await eventually("a snapshot", () => reader.servers[0]?.output.includes("snapshot-taken") || undefined);
  await reader.type(`metalraft put a damaged ${NODE_1}`, `metalraft put b intact ${NODE_1}`);
  await reader.stopServers();
  const data = join(reader.directory, "data/1");
  const log = join(data, readdirSync(data).find((name) => name.startsWith("wal-")) ?? "");
  const bytes = readFileSync(log);
  bytes.write("D", bytes.indexOf("damaged"));
  writeFileSync(log, bytes);
  const [{ line, shown } = expect.unreachable()] = commands("repair", "metalraft recover");
  // A single node has no member to copy from. The damaged entry may share its batch with others.
  const printed = await reader.typeFailing({ line, shown: shown.filter((text) => text.includes("WARNING")) });
  expect(printed).toMatch(/^metalraft: DROPPED: entr(y|ies) \d+/m);
});

test("security.md: a secret, a client's certificate, and a lost password of root", async () => {
  const reader = new Reader();
  const [secret = "", serve = "", status = ""] = filled(commands("security", "openssl rand"), "...", ALONE);
  await reader.type(secret, serve);
  await reader.elected();
  await reader.type(status, ...commands("security", "certs --secret-file"), ...commands("security", "openssl pkcs12"));
  await reader.type("export METALRAFT_CERTS=certs METALRAFT_NODE=10.0.0.1:8101");
  await reader.type("metalraft user add root", "metalraft auth enable", "export METALRAFT_CERTS=");
  reader.write("new.txt", "another one\n");
  await reader.type(...commands("security", "user passwd root"));
  await reader.type("metalraft user list --certs certs --user root --password-file new.txt");
});

test("security.md: certificates, and a new authority", async () => {
  const reader = new Reader();
  const [certs = "", serve = "", ...clients] = filled(commands("security", "--node 1=10.0.0.1"), "...", ALONE);
  await reader.type(certs, serve);
  await reader.elected();
  await reader.type(...clients);
  const [node] = reader.servers;
  const steps = ["--directory new", "cp new/ca-key.pem", "cp new/ca.pem"];
  const renewals = () => node?.output.match(/certificates-renewed/g)?.length ?? 0;
  for (const step of steps) {
    const before = renewals();
    await reader.type(...commands("security", step));
    await eventually("the node to take the files", () => renewals() > before || undefined);
  }
  await reader.type(...clients);
});

test("security.md: users and roles", async () => {
  const reader = new Reader();
  await reader.startCluster();
  reader.write("root.txt", `${PASSWORD}\n`);
  expect(await reader.type(...commands("security", "role add app"))).toMatch(/^1$/m);
});
