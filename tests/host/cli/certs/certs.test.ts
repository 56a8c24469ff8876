/** Certificates as other programs see them. */

import { createPrivateKey, X509Certificate } from "node:crypto";
import { chmodSync, chownSync, copyFileSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { certsCommand } from "../../../../host/cli/admin/certs.js";
import { makeCertificates } from "../../../../host/cli/certs/certs-directory.js";
import { makeAuthority } from "../../../../host/transport/tls/certificate.js";
import { TestAuthority } from "../../transport/certificates.js";
import { newNode } from "../../transport/peers.js";

/** Runs the command with a directory that is there. */
async function certs({ directory }: TestAuthority, ...args: readonly string[]): Promise<void> {
  const command = certsCommand()
    .exitOverride()
    .configureOutput({ writeErr: () => undefined });
  await command.parseAsync(["--directory", directory, ...args], { from: "user" });
}

const certificateIn = (file: string) => new X509Certificate(readFileSync(file));

test("a node's certificate says under which names it is reached, and that it is a node", () => {
  const authority = new TestAuthority();
  const nodes = [{ id: 7, hosts: ["n7.example.org", "10.0.0.7", "fd00::7:1", "1:2:3:4:5:6:7:8"] }];
  makeCertificates(authority.directory, { nodes, clients: [], days: 30 });
  const certificate = certificateIn(authority.files(7).cert);
  const ca = certificateIn(authority.files(7).ca);
  expect(certificate.checkIssued(ca) && certificate.verify(ca.publicKey)).toBe(true);
  expect([ca.ca, certificate.ca]).toEqual([true, false]);
  expect(certificate.subjectAltName?.split(", ")).toEqual([
    ...["DNS:localhost", "IP Address:127.0.0.1", "IP Address:0:0:0:0:0:0:0:1"],
    ...["DNS:n7.example.org", "IP Address:10.0.0.7", "IP Address:FD00:0:0:0:0:0:7:1"],
    ...["IP Address:1:2:3:4:5:6:7:8", "URI:urn:metalraft:node:7"],
  ]);
  const days = (Date.parse(certificate.validTo) - Date.now()) / 86_400_000;
  expect(Math.round(days)).toBe(30);
  expect(statSync(authority.files(7).key).mode & 0o777).toBe(0o600);
});

test("given again, the authority stays", () => {
  const authority = new TestAuthority();
  const { ca, cert } = authority.files(1);
  const before = [ca, cert].map((file) => readFileSync(file, "utf8"));
  authority.renew();
  const after = [ca, cert].map((file) => readFileSync(file, "utf8"));
  expect(after[0]).toBe(before[0]);
  expect(after[1]).not.toBe(before[1]);
});

test("an authority never loses its key, and what that has signed stays valid", () => {
  const authority = new TestAuthority();
  const [ca, key] = ["ca.pem", "ca-key.pem"].map((name) => join(authority.directory, name)) as [string, string];
  const before = readFileSync(key, "utf8");
  const node = certificateIn(authority.files(1).cert);
  rmSync(ca);
  authority.renew();
  expect(readFileSync(key, "utf8")).toBe(before);
  expect(node.checkIssued(certificateIn(ca)) && node.verify(certificateIn(ca).publicKey)).toBe(true);
  rmSync(key);
  expect(() => authority.renew()).toThrow(`${key} is missing, with which ${ca} signs: put it back`);
  expect(readFileSync(authority.files(1).cert, "utf8")).not.toBe("");
});

test.each(["ca", "CA", "ca-key", "node-1", "node-1-key", "ann-key"])("no client is called %s", async (name) => {
  const authority = new TestAuthority();
  const key = readFileSync(join(authority.directory, "ca-key.pem"), "utf8");
  await expect(certs(authority, "--client", name)).rejects.toThrow("choose another name");
  expect(readFileSync(join(authority.directory, "ca-key.pem"), "utf8")).toBe(key);
});

test("other users can reach what is theirs in the directory", () => {
  const directory = join(new TestAuthority().directory, "shared");
  makeCertificates(directory, { nodes: [], clients: ["ann"], days: 1 });
  expect(statSync(directory).mode & 0o777).toBe(0o777 & ~process.umask());
});

test("a node that is given twice has all the names", async () => {
  const authority = new TestAuthority();
  await certs(authority, "--node", "7=one.example.org", "--node", "7=two.example.org");
  expect(certificateIn(authority.files(7).cert).subjectAltName).toContain("DNS:one.example.org, DNS:two.example.org");
});

test.each(["10.0.0.300", "10.0.0", "fe80::1%eth0", "a b"])("%s is no name and no address", async (host) => {
  await expect(certs(new TestAuthority(), "--node", `7=${host}`)).rejects.toThrow("with names or IP addresses");
});

test("given again, it renews what is there, under the same names", async () => {
  const authority = new TestAuthority();
  await certs(authority, "--node", "7=n7.example.org,10.0.0.7,fd00::7", "--client", "ann");
  const files = [authority.files(1), authority.files(7), authority.files("client"), authority.files("ann")];
  const read = () => files.map(({ cert }) => certificateIn(cert));
  // Of somebody else, and so left alone.
  const strange = new TestAuthority().files("client");
  const web = { cert: join(authority.directory, "web.pem"), key: join(authority.directory, "web-key.pem") };
  copyFileSync(strange.cert, web.cert);
  copyFileSync(strange.key, web.key);
  const before = read();
  await certs(authority);
  const after = read();
  expect(after.map(({ subjectAltName }) => subjectAltName)).toEqual(before.map(({ subjectAltName }) => subjectAltName));
  expect(after.every(({ serialNumber }, at) => serialNumber !== before[at]?.serialNumber)).toBe(true);
  expect(readFileSync(web.cert, "utf8")).toBe(readFileSync(strange.cert, "utf8"));
  // Another client takes nothing from the nodes, either.
  await certs(authority, "--client", "bob");
  await certs(authority, "--nodes", "7");
  expect(read()[1]?.subjectAltName).toBe(before[1]?.subjectAltName);
});

test("an authority is replaced step by step, and each step leaves nodes and clients that trust each other", async () => {
  const [authority, other] = [new TestAuthority(), new TestAuthority()];
  const [ca, key] = ["ca.pem", "ca-key.pem"].map((name) => join(authority.directory, name)) as [string, string];
  await certs(authority, "--node", "1=n1.example.org");
  copyFileSync(join(other.directory, "ca-key.pem"), key);
  await expect(certs(authority)).rejects.toThrow(`${key} is not the key of an authority in ${ca}`);
  const next = readFileSync(other.files(1).ca, "utf8");
  writeFileSync(ca, `${readFileSync(ca, "utf8")}${next}`);
  await certs(authority);
  writeFileSync(ca, next);
  expect(certificateIn(authority.files(1).cert).verify(certificateIn(ca).publicKey)).toBe(true);
  expect(certificateIn(authority.files(1).cert).subjectAltName).toContain("DNS:n1.example.org");
  newNode(1, { tls: authority.credentials(1) });
});

test("a user who may read a file may read the one that replaces it", async () => {
  const authority = new TestAuthority();
  const { key } = authority.files(1);
  chmodSync(key, 0o640);
  // A service's own user. Only root can give files away.
  const isRoot = process.getuid?.() === 0;
  if (isRoot) chownSync(key, 1234, 1235);
  const { gid, ino, uid } = statSync(key);
  await certs(authority);
  expect(statSync(key)).toMatchObject({ gid, uid });
  expect(statSync(key).mode & 0o777).toBe(0o640);
  expect(statSync(key).ino).not.toBe(ino);
});

test("an expired authority signs nothing, and is renewed as the error says", async () => {
  const authority = new TestAuthority();
  const { ca, key } = authority.files("ca");
  writeFileSync(ca, makeAuthority("metalraft", -0.01, createPrivateKey(readFileSync(key))).certificate);
  expect(() => authority.renew()).toThrow(/expired on .*move .* away and repeat this command/);
  rmSync(ca);
  authority.renew();
  await authority.credentials(1).selfTest();
});

test.each(["a..b", "a.-b", "a-.b", "a.*.b", "*a.b", "*", `${"a".repeat(64)}.b`, `${"a.".repeat(127)}a`])(
  "%s is no host name",
  (name) => expect(certs(new TestAuthority(), "--node", `1=${name}`)).rejects.toThrow("with names or IP addresses"),
);
