/** TLS from a shared secret, and the modes through which a running cluster turns it on. */

import { randomBytes } from "node:crypto";
import { afterEach, expect, it } from "vitest";
import type { TcpTransportOptions } from "../../../host/transport/tcp/tcp.js";
import { authoritiesOf } from "../../../host/transport/tls/secret.js";
import { TestAuthority } from "./certificates.js";
import { BareSocket, bytesOf, cleanUp, newNode, startNode } from "./peers.js";

type Options = Partial<TcpTransportOptions>;

const [secret, other] = [randomBytes(32).toString("hex"), randomBytes(32).toString("hex")];

afterEach(cleanUp);

/** Whether messages get through in both directions if only the first node dials. */
async function connects(dialer: Options, listener: Options): Promise<boolean> {
  const [one, two] = [await startNode(1, dialer), await startNode(2, listener)];
  one.transport.addPeer(2, two.transport.address);
  await one.recorder.until(() => one.recorder.notices.length > 0);
  if (!one.transport.connected.includes(2)) return false;
  one.transport.send(2, bytesOf("there"));
  await two.recorder.received(1);
  two.transport.send(1, bytesOf("back"));
  await one.recorder.received(1);
  return true;
}

it("admits a node with the same secret, and no other", async () => {
  expect(await connects({ secret }, { secret: `${secret}\r\n` })).toBe(true);
  expect(await connects({ secret: other }, { secret })).toBe(false);
  // This one trusts the listener, so it is the listener that refuses.
  expect(await connects({ secret: `${other},${secret}` }, { secret })).toBe(false);
});

it("says that the secrets differ", async () => {
  const [one, two] = [await startNode(1, { secret }), await startNode(2, { secret: other })];
  one.transport.addPeer(2, two.transport.address);
  expect(await one.recorder.heard("refused")).toContain("give all members the same secret");
});

it("replaces a secret in three steps, of which each works with the one before", async () => {
  const steps = [secret, `${secret},${other}`, `${other}\n${secret}`, other];
  for (const [at, later] of steps.slice(1).entries()) {
    expect(await connects({ secret: steps[at] }, { secret: later })).toBe(true);
    expect(await connects({ secret: later }, { secret: steps[at] })).toBe(true);
  }
});

it("derives the same authority in every release", () => {
  expect(authoritiesOf("0123456789abcdef0123456789abcdef").signer.subject).toBe("CN=metalraft 78b1849d8685633d");
});

it.each(["", "hunter2", "x".repeat(31), `${"x".repeat(32)},hunter2`, 7])(
  "refuses the secret %j without quoting it",
  (bad) => {
    const start = () => newNode(1, { secret: bad as string });
    expect(start).toThrow(/^[a-z ]+ (has fewer than 32 characters|is not a string): generate one with "[\w -]+"$/);
    expect(start).toThrow(String(bad).includes(",") ? "between commas" : /^the secret/);
  },
);

it("refuses options that contradict each other", () => {
  expect(() => newNode(1, { secret, tls: new TestAuthority().credentials(1) })).toThrow("give only one of them");
  expect(() => newNode(1, { tlsMode: "require" })).toThrow("needs a secret or certificates");
  expect(() => newNode(1, { secret, tlsMode: "prefer" as never })).toThrow('give "accept", "dial" or "require"');
  for (const tlsMode of ["accept", "dial"] as const)
    expect(() => newNode(1, { secret, tlsMode, host: "::" })).toThrow('only the TLS mode "require"');
});

it("connects the nodes of neighbouring modes, and no plain node to one that requires TLS", async () => {
  const modes: Options[] = [{}, { secret, tlsMode: "accept" }, { secret, tlsMode: "dial" }, { secret }];
  const table: string[] = [];
  for (const dialer of modes) {
    const row = await Promise.all(modes.map((listener) => connects(dialer, listener)));
    table.push(row.map((isConnected) => (isConnected ? "x" : ".")).join(""));
  }
  expect(table).toEqual(["xxx.", "xxx.", ".xxx", ".xxx"]);
});

it("checks a certificate although it would accept plain text", async () => {
  expect(await connects({ secret: `${other},${secret}` }, { secret, tlsMode: "accept" })).toBe(false);
});

it("closes a silent connection while it accepts both kinds", async () => {
  const { transport } = await startNode(1, { secret, tlsMode: "accept", helloTimeoutMs: 20 });
  await BareSocket.dial(transport.address).untilClosed();
  await transport.stop();
  expect(transport.openSockets).toBe(0);
});
