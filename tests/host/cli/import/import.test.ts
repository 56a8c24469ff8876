/** `metalraft import`: what it keeps, and its errors when one of the two servers refuses. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createServer } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { askOnceServing, describeError } from "../../../../host/cli/import/import-servers.js";
import { RateLimiter } from "../../../../host/port/net/rate-limiter.js";
import { ELSEWHERE } from "../../../../host/server/api/etcd/errors.js";
import { Code, RpcError } from "../../../../host/server/grpc/status.js";
import { StoreService } from "../../../../host/server/service/store-service.js";
import { startServer } from "../../../../host/server/start-server.js";
import { ServedUsers } from "../../server/auth/served-users.js";
import { TestAuthority } from "../../transport/certificates.js";
import { complaintOf, writtenBy } from "../complaint.js";

async function startBoth() {
  const servers = await Promise.all([startServer(), startServer()]);
  onTestFinished(() => Promise.all(servers.map((server) => server.stop())).then(() => undefined));
  return servers;
}

async function call({ url }: { url: string }, method: string, request: object) {
  return (await fetch(`${url}/v3/${method}`, { method: "POST", body: JSON.stringify(request) })).json();
}

/** Writes a key, and returns the revision. */
async function put(server: { url: string }, key: string, lease = 0): Promise<number> {
  return Number((await call(server, "kv/put", { key: btoa(key), lease })).header.revision);
}

test("names the permission that a user lacks, and the flag for a client that did not log in", async () => {
  const served = await ServedUsers.start();
  await served.add("ann", ["READ", "a", "b"]);
  await served.ask("PUT", "/v1/kv/a", { authorization: `Basic ${btoa("root:toor")}` }, "1");
  const importing = (...args: string[]) => {
    return complaintOf(["import", served.url, "--overwrite", "--node", served.url, "--user", "ann:ann", ...args]);
  };
  expect(await importing()).toContain("permission denied: your user has to be allowed to read and write all keys");
  expect(await importing("--prefix", "a")).toContain("this cluster has users: say who you are with --from-user NAME");
  const directory = mkdtempSync(join(tmpdir(), "import-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const password = join(directory, "ann.txt");
  writeFileSync(password, "ann\n");
  expect(await importing("--prefix", "a", "--from-user", "ann", "--from-password-file", password)).toMatch(
    /cannot raise its revision above \d+, so no key was copied: give a --user with the role root/,
  );
  expect(await importing("--prefix", "a", "--from-user", "ann")).toContain("give --from-password-file");
});

test("waits for a node that has no leader yet, and says what it lacks when the time is over", async () => {
  const told = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => told.mockRestore());
  const node = { url: "http://a:1", ca: "", cert: "", user: "", needed: "" };
  const count = vi.fn<() => Promise<number>>().mockRejectedValueOnce(ELSEWHERE).mockRejectedValueOnce(ELSEWHERE);
  expect(await askOnceServing(node, 60_000, count.mockResolvedValueOnce(7))).toBe(7);
  expect(told.mock.calls).toEqual([[expect.stringContaining("waiting for http://a:1: it has no leader")]]);
  await expect(askOnceServing(node, 0, count.mockRejectedValue(ELSEWHERE))).rejects.toThrow(
    /leader.* Start a majority/,
  );
});

test("names the flags that TLS lacks", async () => {
  const [own, other] = [new TestAuthority(), new TestAuthority()];
  const options = { ...own.credentials(1).current.options, requestCert: true, ALPNProtocols: ["h2"] };
  const etcd = createServer(options, (socket) => void socket.on("error", () => undefined).end());
  await new Promise<void>((resolve) => etcd.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void etcd.close());
  const server = await startServer();
  onTestFinished(() => server.stop());
  const { port } = etcd.address() as AddressInfo;
  const importing = (scheme: string, ...args: string[]) => {
    return complaintOf(["import", `${scheme}://127.0.0.1:${port}`, "--node", server.url, ...args]);
  };
  expect(await importing("https")).toContain("an authority that is not trusted: name that with --from-ca");
  expect(await importing("https", "--from-ca", other.files(1).ca)).toContain("name that with --from-ca");
  expect(await importing("https", "--from-cert", own.files(1).cert)).toContain("belong together");
  expect(await importing("http", "--from-ca", own.files(1).ca)).toContain("--from-ca is for TLS");
  expect(await importing("http")).toContain("If it speaks TLS, write https://");
});

test.each([
  [
    "ssl3_read_bytes:tlsv13 alert certificate required",
    "it serves only clients with a certificate that it trusts: give --from-cert",
  ],
  [
    "ssl3_read_bytes:sslv3 alert bad certificate",
    "it serves only clients with a certificate that it trusts: give --from-cert",
  ],
  ["ssl3_get_record:wrong version number", "it speaks no TLS: write http://"],
  ["ssl3_read_bytes:sslv3 alert handshake failure", "write http:// if it speaks none, or else give --from-cert"],
  ["connect ECONNREFUSED 127.0.0.1:1", "connect ECONNREFUSED 127.0.0.1:1"],
])("%s is told as %s", (said, told) => {
  const server = { url: "https://a:1", ca: "", cert: "--from-cert", user: "", needed: "" };
  const openSsl = `803CC875F17F0000:error:0A00045C:SSL routines:${said}:../openssl/record.c:1601:SSL alert number 116\n`;
  const error = new RpcError(Code.UNAVAILABLE, said.startsWith("ssl3") ? openSsl : said);
  expect(describeError(server, error)).toContain(told);
});

test("slows down for a rate limit of either server", async () => {
  const [source, target] = await startBoth();
  for (let ID = 1; ID <= 3; ID++) {
    await fetch(`${source.url}/v3/lease/grant`, { method: "POST", body: JSON.stringify({ ID, TTL: 600 }) });
    await fetch(`${source.url}/v3/kv/put`, { method: "POST", body: JSON.stringify({ key: btoa(`${ID}`), lease: ID }) });
  }
  let count = 0;
  const admits = vi.spyOn(RateLimiter.prototype, "admits").mockImplementation(() => count++ % 2 === 1);
  onTestFinished(() => admits.mockRestore());
  const { stderr, stdout } = await writtenBy(["import", source.url, "--node", target.url], 0);
  expect(stdout).toContain("3 keys and 3 leases");
  expect(stderr.match(/slowing down/g)).toHaveLength(2);
});

test("keeps the holder of a lock, and the order of its waiters", async () => {
  const [source, target] = await startBoth();
  for (const ID of [0x1c, 0x1a, 0x1b]) {
    await call(source, "lease/grant", { ID, TTL: 600 });
    await call(source, "kv/put", { key: btoa(`job/${ID.toString(16)}`), lease: ID });
  }
  await call(source, "kv/put", { key: btoa("other"), lease: 0x1a });
  expect((await writtenBy(["import", source.url, "--node", target.url], 0)).stdout).toContain("4 keys and 3 leases");
  const range = { key: btoa("job/"), range_end: btoa("job0") };
  const { kvs } = (await call(target, "kv/range", range)) as { kvs: { create_revision: string }[] };
  const created = kvs.map((kv) => Number(kv.create_revision));
  expect(created.map((revision) => revision - Math.min(...created))).toEqual([1, 2, 0]);
  expect(await call(target, "lock/lock", { name: btoa("job"), lease: 0x1c })).toMatchObject({ key: btoa("job/1c") });
});

test.each([0, 300])("a target after %d writes goes on above the source, and refuses its revisions", async (writes) => {
  const [source, target] = await startBoth();
  await Promise.all(Array.from({ length: writes }, () => put(target, "own")));
  const last = Math.max(...(await Promise.all(Array.from({ length: 200 }, () => put(source, "app/a")))));
  await writtenBy(["import", source.url, "--prefix", "app/", "--node", target.url], 0);
  const { kvs } = await call(target, "kv/range", { key: btoa("app/a") });
  expect(Number(kvs[0].create_revision)).toBeGreaterThan(last);
  const body = JSON.stringify({ create_request: { key: btoa("app/a"), start_revision: last + 1 } });
  let text = "";
  for await (const piece of (await fetch(`${target.url}/v3/watch`, { method: "POST", body })).body ?? []) {
    text += Buffer.from(piece);
    if (/canceled|events/.test(text)) break;
  }
  expect(text).toContain("compact_revision");
});

test("a second import of one source goes on above the first copy", async () => {
  const [[source, first], [second]] = [await startBoth(), await startBoth()];
  await writtenBy(["import", source.url, "--node", first.url], 0);
  const token = await put(first, "a");
  await writtenBy(["import", source.url, "--node", second.url], 0);
  expect(await put(second, "a")).toBeGreaterThan(token);
});

test.each<[string, string, object, string | undefined]>([
  ["a write", "kv/put", { key: btoa("app/a") }, 'key "app/a" was written'],
  ["a new key", "kv/put", { key: btoa("app/new") }, 'key "app/new" was written'],
  ["a deletion", "kv/deleterange", { key: btoa("app/a") }, "a key was deleted"],
  ["the deletion of a leased key", "kv/deleterange", { key: btoa("app/leased") }, "a key was deleted"],
  ["the end of a lease", "lease/revoke", { ID: 7 }, undefined],
  ["a write outside the prefix", "kv/put", { key: btoa("other") }, undefined],
])("with %s at the source during the import", async (_, method, request, change) => {
  const [source, target] = await startBoth();
  await call(source, "lease/grant", { ID: 7, TTL: 600 });
  await Promise.all([put(source, "app/a"), put(source, "app/leased", 7)]);
  const { txn } = StoreService.prototype;
  const copying = vi.spyOn(StoreService.prototype, "txn");
  onTestFinished(() => copying.mockRestore());
  copying.mockImplementationOnce(async function (this: StoreService, ...given) {
    await call(source, method, request);
    return txn.apply(this, given);
  });
  const args = ["import", source.url, "--prefix", "app/", "--node", target.url];
  if (change === undefined) expect((await writtenBy(args, 0)).stdout).toContain("2 keys");
  else expect(await complaintOf(args)).toContain(`the copy is out of date: ${change}. Stop its clients`);
});
