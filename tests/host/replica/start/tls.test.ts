/** The certificates of a replica's two ports. */

import { readFileSync } from "node:fs";
import { get } from "node:https";
import { text } from "node:stream/consumers";
import { inspect } from "node:util";
import { expect, expectTypeOf, it, onTestFinished, vi } from "vitest";
import {
  type CredentialFiles,
  type CredentialSource,
  defineMachine,
  KeyFile,
  type PemInput,
  type ReplicaOptions,
  startReplica,
} from "../../../../host/index.js";
import {
  type ServeReplicaOptions,
  type ServerOptions,
  serveReplica,
  startServer,
} from "../../../../host/server/index.js";
import { freePort } from "../../../support/processes/ports.js";
import { TestAuthority } from "../../transport/certificates.js";

const machine = defineMachine({ name: "m", initial: () => ({}), commands: { run() {} } });

async function start(tls: ReplicaOptions<PemInput>["tls"]) {
  const kinds: string[] = [];
  const address = `127.0.0.1:${await freePort()}`;
  const replica = await startReplica(machine, { address, data: null, tls, onNotice: ({ kind }) => kinds.push(kind) });
  onTestFinished(() => replica.stop());
  const served = await serveReplica(replica, { listen: "127.0.0.1:0", tls });
  onTestFinished(() => served.stop());
  return { url: served.url, count: (kind: string) => kinds.filter((each) => each === kind).length };
}

function contentsOf(authority: TestAuthority) {
  const { ca, cert, key } = authority.files(1);
  return { ca: readFileSync(ca, "utf8"), cert: readFileSync(cert, "utf8"), key: readFileSync(key, "utf8") };
}

async function daysLeft(url: string, ca: string): Promise<Record<string, number>> {
  const metrics = await new Promise<string>((resolve, reject) => {
    get(`${url}/metrics`, { ca, agent: false }, (response) => resolve(text(response))).on("error", reject);
  });
  const samples = [...metrics.matchAll(/^metalraft_certificate_expiry_timestamp_seconds\{port="(\w+)"\} (\d+)/gm)];
  return Object.fromEntries(
    samples.map(([, port, end]) => [port, Math.round((Number(end) - Date.now() / 1000) / 86_400)]),
  );
}

it("both ports announce their expiry and their renewal, although nothing connects", async () => {
  const authority = new TestAuthority(2);
  const { ca } = contentsOf(authority);
  const { count, url } = await start(authority.directory);
  expect(await daysLeft(url, ca)).toEqual({ raft: 2, http: 2 });
  expect(count("certificates-end")).toBe(2);
  authority.renew(90);
  await vi.waitUntil(() => count("certificates-renewed") === 2, 60_000);
  expect(await daysLeft(url, ca)).toEqual({ raft: 90, http: 90 });
});

it("takes PEM as text, as bytes and as a list, also beside the name of a file", async () => {
  const authority = new TestAuthority(90);
  const { ca, cert, key } = contentsOf(authority);
  for (const tls of [
    { ca, cert, key: key.replaceAll("\n", "\r\n") },
    { ca: [contentsOf(new TestAuthority()).ca, Buffer.from(ca)], cert: authority.files(1).cert, key: Buffer.from(key) },
    {
      ca: Buffer.from(`\ufeff${ca}`, "utf16le"),
      cert: cert.replaceAll("\n", "\n    "),
      key: key.replaceAll("\n", "\\n"),
    },
    authority.unchecked(1),
  ]) {
    const { count, url } = await start(tls);
    expect(await daysLeft(url, ca)).toEqual({ raft: 90, http: 90 });
    expect(count("certificates-end")).toBe(0);
  }
});

it("a program reads strings back from the types of the options", () => {
  type Tls = (ReplicaOptions | ServeReplicaOptions | ServerOptions)["tls"] | CredentialFiles;
  expectTypeOf<Exclude<Tls, string | CredentialSource | undefined>["ca" | "cert" | "key"]>().toEqualTypeOf<
    string | undefined
  >();
});

it("a server does not copy a key into its record", async () => {
  const authority = new TestAuthority();
  const data = `${authority.directory}/data`;
  const members = { 1: { raft: `127.0.0.1:${await freePort()}`, http: `127.0.0.1:${await freePort()}` } };
  await (await startServer({ id: 1, cluster: "c", data, members, tls: contentsOf(authority) })).stop();
  expect(readFileSync(`${data}/node.json`, "utf8")).not.toContain("BEGIN");
});

it("no error shows a key that was given in the wrong place or form", async () => {
  const pem = contentsOf(new TestAuthority());
  const { key } = pem;
  const body = key.split("\n").slice(1, -2).join("\n");
  const wrongKeys = [
    btoa(key),
    body,
    key.slice(0, 100),
    Buffer.from(key, "utf16le").toString(),
    contentsOf(new TestAuthority()).key,
  ];
  for (const tls of [key, { ...pem, ca: key }, { ...pem, cert: key }, ...wrongKeys.map((key) => ({ ...pem, key }))]) {
    const error = await start(tls).catch((thrown) => thrown);
    expect(error.message).toMatch(/\btls\b/);
    for (const secret of [body, btoa(key)]) expect(inspect(error)).not.toContain(secret.slice(0, 12));
  }
  expect(() => new KeyFile("ab".repeat(32))).toThrow(/^the key file names no file/);
});

it("an empty variable as tls is named", async () => {
  await expect(start("")).rejects.toThrow("tls is an empty string");
});
