/** The exposure warning for open ports at a node's start. */

import { expect, test } from "vitest";
import { warnOfExposure } from "../../../../host/server/lifecycle/exposure.js";

const INSIDE = { host: "127.0.0.1", port: 1 };
const OUTSIDE = { host: "0.0.0.0", port: 2 };
const RAFT = { host: "10.0.0.1", port: 3 };
const KEY = { keyFile: "datagrams.key" };

function warningsFor(node: object, hasCertificates: boolean): string[] {
  const warnings: string[] = [];
  const log = { warn: (_: unknown, text?: unknown) => void warnings.push(String(text)) };
  warnOfExposure({ http: OUTSIDE, listen: RAFT, boards: undefined, log, ...node }, hasCertificates);
  return warnings;
}

test.each([
  ["only this machine reaches it", { http: INSIDE, listen: INSIDE }, false],
  ["it has certificates", {}, true],
  ["it has certificates, and a key for datagrams", { boards: KEY }, true],
])("says nothing if %s", (_, node, hasCertificates) => {
  expect(warningsFor(node, hasCertificates)).toEqual([]);
});

test.each([
  ["10.0.0.1:3 and 0.0.0.0:2", "--certs", {}, false],
  ["10.0.0.1:3 and 0.0.0.0:2", "--certs and --datagram-key", { boards: { keyFile: undefined } }, false],
  ["0.0.0.0:2", "--certs", { boards: KEY }, false],
  ["10.0.0.1:3", "--datagram-key", { boards: { keyFile: undefined } }, true],
  ["0.0.0.0:2", "--certs", { listen: INSIDE }, false],
])("warns of %s, and asks for %s", (ports, flags, node, hasCertificates) => {
  expect(warningsFor(node, hasCertificates)).toEqual([
    `anyone who can reach ${ports} can read and change everything: make certificates and keys (metalraft certs) and give ${flags}, ` +
      "or keep strangers out of this network",
  ]);
});
