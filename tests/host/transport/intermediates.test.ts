/** The dates of an intermediate authority count, although it is a trust anchor. */

import { createPrivateKey, X509Certificate } from "node:crypto";
import { afterEach, expect, it, vi } from "vitest";
import { DAY_MS, issue, makeAuthority, nodeSubject } from "../../../host/transport/tls/certificate.js";
import { expiryOf } from "../../../host/transport/tls/certificate-expiry.js";
import { Credentials } from "../../../host/transport/tls/credentials.js";
import { testHandshake } from "../../../host/transport/tls/self-test.js";

afterEach(() => void vi.useRealTimers());

/** An authority that looks as if a root had issued it, and a certificate of it that lasts longer. */
function intermediate(name: string, days: number) {
  const { certificate, key } = makeAuthority(name, days);
  const leaf = issue(new X509Certificate(certificate), createPrivateKey(key), nodeSubject("*", [], 1000));
  const der = Buffer.from(new X509Certificate(certificate).raw);
  // The first name in a certificate is that of its issuer.
  der.write("_", der.indexOf(name));
  const ca = new X509Certificate(der);
  return { ca: ca.toString(), cert: leaf.certificate, key: leaf.key, end: Date.parse(ca.validTo) };
}

/** Whether a node with these credentials trusts a holder that trusts it in turn. */
async function admits(node: Credentials, holder: Credentials): Promise<boolean> {
  return (await testHandshake(node.current.options, holder.current.context)) === undefined;
}

/** Moves the clock of JavaScript, and not that of OpenSSL, which does not check these dates anyway. */
function setDate(date: number): void {
  // The fake `performance.now()` begins at 0, and must pass the real one.
  const elapsed = Math.ceil(performance.now());
  vi.useFakeTimers({ toFake: ["Date", "performance"], now: date });
  vi.advanceTimersByTime(elapsed + DAY_MS / 24);
}

it("refuses the certificates of one that has expired beside its successor", async () => {
  const [former, present] = [intermediate("former", -1), intermediate("present", 300)];
  const ca = former.ca + present.ca;
  const node = new Credentials({ ca, cert: present.cert, key: present.key });
  expect(await admits(node, node)).toBe(true);
  expect(await admits(node, new Credentials({ ca, cert: former.cert, key: former.key }))).toBe(false);
});

it("stops trusting one that expires while the node runs, after a warning", async () => {
  const [former, present] = [intermediate("former", 10), intermediate("present", 300)];
  const ca = former.ca + present.ca;
  const onNotice = vi.fn();
  const node = new Credentials({ ca, cert: present.cert, key: present.key, onNotice });
  const leaver = new Credentials({ ca, cert: former.cert, key: former.key });
  expect(await admits(node, leaver)).toBe(true);
  expect(expiryOf(node.current)).toBe(former.end);

  setDate(former.end);
  expect([await admits(node, leaver), await admits(node, node)]).toEqual([false, true]);
  expect(onNotice.mock.calls).toEqual([[expect.stringContaining("has expired"), false]]);
  expect([node, leaver].map(({ current }) => expiryOf(current))).toEqual([present.end, former.end]);
});

it("trusts nobody once the only one has expired, and recovers if that was a wrong clock", async () => {
  const { end, ...files } = intermediate("only", 10);
  const node = new Credentials(files);
  const holder = { current: node.current } as Credentials;
  setDate(end);
  expect(await admits(node, holder)).toBe(false);
  vi.setSystemTime(end - DAY_MS);
  vi.advanceTimersByTime(1000);
  expect(await admits(node, holder)).toBe(true);
});

it("warns of one that stands beside its root, or in the node's own chain, unless it is renewed", () => {
  const { ca, cert, end } = intermediate("middle", 10);
  const root = makeAuthority("root", 3650).certificate;
  expect(expiryOf({ options: { ca: ca + root, cert } })).toBe(end);
  expect(expiryOf({ options: { cert: cert + ca } })).toBe(end);
  const renewed = intermediate("middle", 300);
  expect(expiryOf({ options: { ca: ca + renewed.ca + root, cert: renewed.cert } })).toBe(renewed.end);
});

it("does not warn of a port whose own certificate is of another authority than those of its clients", () => {
  const [{ cert, key }, { ca, end }] = [intermediate("public", 400), intermediate("clients", 300)];
  expect(expiryOf(new Credentials({ ca, cert, key }).current)).toBe(end);
});
