/** Files with certificates and keys: valid sets, and the errors for all others. */

import { createPrivateKey, generateKeyPairSync } from "node:crypto";
import { mkdirSync, readFileSync, rmSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { basename, dirname, relative } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { makeAuthority } from "../../../host/transport/tls/certificate.js";
import { Credentials } from "../../../host/transport/tls/credentials.js";
import { KeyFile } from "../../../host/transport/udp/aead/keys.js";
import { TestAuthority } from "./certificates.js";

const PKCS8 = { type: "pkcs8", format: "pem" } as const;

test.each([
  [
    "of another type",
    () => generateKeyPairSync("ed25519").privateKey.export(PKCS8),
    "is no key for the certificate in",
  ],
  ["of another certificate", () => readFileSync(new TestAuthority().files(1).key), "is no key for the certificate in"],
  ["that is not there yet", () => "", "holds no private key in PEM"],
  [
    "that is encrypted",
    (text: string) => createPrivateKey(text).export({ ...PKCS8, cipher: "aes-128-cbc", passphrase: "x" }),
    "is encrypted",
  ],
])("refuses a key %s", (_, change, reason) => {
  const authority = new TestAuthority();
  const { key } = authority.files(1);
  writeFileSync(key, change(readFileSync(key, "utf8")));
  expect(() => authority.credentials(1)).toThrow(reason);
});

test("says that the own certificate comes before those of the authorities", () => {
  const authority = new TestAuthority();
  const { ca, cert } = authority.files(1);
  const [own, other] = [cert, ca].map((file) => readFileSync(file, "utf8"));
  writeFileSync(cert, `${other}${own}`);
  expect(() => authority.credentials(1)).toThrow(`has to be the first one in ${cert}`);
  writeFileSync(cert, `${own}${other}`);
  authority.credentials(1);
});

test("an authority that has run out may stand beside the one that replaces it", () => {
  const authority = new TestAuthority();
  const { ca } = authority.files(1);
  const text = readFileSync(ca, "utf8");
  const { certificate: old } = makeAuthority("old", -1);
  writeFileSync(ca, `${old}${text}`);
  authority.credentials(1);
  writeFileSync(ca, old);
  expect(() => authority.credentials(1)).toThrow(`the certificate in ${ca} expired on`);
});

test("looks at the files every second while nothing connects, until it is stopped", () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const authority = new TestAuthority();
  const notices: string[] = [];
  const credentials = authority.credentials(1, (notice) => notices.push(notice));
  const { cert, key } = authority.files(1);
  credentials.start();
  writeFileSync(key, "");
  vi.advanceTimersByTime(1000);
  expect(notices).toEqual([expect.stringContaining(`${key} holds no private key in PEM`)]);
  authority.renew();
  vi.advanceTimersByTime(3000);
  expect(notices.slice(1)).toEqual([`new connections use the new files beside ${cert}`]);
  // A file that the system does not even show.
  rmSync(cert);
  symlinkSync(cert, cert);
  vi.advanceTimersByTime(1000);
  expect(notices.at(-1)).toContain("ELOOP");
  credentials.stop();
  rmSync(cert);
  vi.advanceTimersByTime(3000);
  expect(notices).toHaveLength(3);
});

test("loads a renewed certificate once it is valid, and reports the wait once", () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "Date"] });
  onTestFinished(() => void vi.useRealTimers());
  const authority = new TestAuthority();
  const notices: string[] = [];
  authority.credentials(1, (notice) => notices.push(notice)).start();
  const now = Date.now();
  // The issuer backdates by an hour.
  vi.setSystemTime(now + 3_605_000);
  authority.renew();
  vi.setSystemTime(now);
  vi.advanceTimersByTime(10_000);
  expect(notices).toEqual([expect.stringContaining("is valid from"), expect.stringContaining("use the new files")]);
});

test.skipIf(process.platform === "win32").each(["absolute", "relative"])("renews through link/.. (%s)", (kind) => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const authority = new TestAuthority();
  const { ca, cert, key } = authority.files(1);
  const directory = dirname(cert);
  const link = `${directory}/release/current`;
  mkdirSync(dirname(link));
  symlinkSync(dirname(link), link);
  const detour = `${kind === "absolute" ? link : relative(".", link)}/..`;
  writeFileSync(`${directory}/datagrams`, "01".repeat(32));
  utimesSync(`${directory}/datagrams`, 1000, 1000);
  const credentials = new Credentials({ ca, cert: `${detour}/${basename(cert)}`, key });
  const keys = new KeyFile(`${detour}/datagrams`);
  authority.renew();
  writeFileSync(`${directory}/datagrams`, "02".repeat(32));
  vi.advanceTimersByTime(1000);
  expect(credentials.current.options.cert).toBe(readFileSync(cert, "utf8"));
  expect(keys.current[0]?.bytes[0]).toBe(2);
});

test("reads a refused key file again, although its time has not changed", () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const { key: file } = new TestAuthority().files(1);
  const refusals: boolean[] = [];
  writeFileSync(file, "01".repeat(32));
  const keys = new KeyFile(file, (_, isRefused) => refusals.push(isRefused));
  const inUse = ["", "", "02".repeat(32)].map((text) => {
    writeFileSync(file, text);
    utimesSync(file, 1000, 1000);
    vi.advanceTimersByTime(1000);
    return keys.current[0]?.bytes[0];
  });
  expect(inUse).toEqual([1, 1, 2]);
  expect(refusals).toEqual([true, false]);
});
