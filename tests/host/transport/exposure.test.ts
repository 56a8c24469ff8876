/** No port beyond loopback opens without TLS, unless its operator consents. */

import { afterEach, expect, it, vi } from "vitest";
import { defineMachine, startReplica } from "../../../host/index.js";
import { startServer } from "../../../host/server/index.js";
import { TestAuthority } from "./certificates.js";
import { cleanUp, newNode } from "./peers.js";

const REFUSAL = /would be open to the network.*insecure: true, --insecure or METALRAFT_INSECURE=true/;
const machine = defineMachine({ name: "empty", initial: () => ({}), commands: {}, queries: {} });

afterEach(async () => {
  vi.unstubAllEnvs();
  await cleanUp();
});

it.each(["0.0.0.0", "::", "10.0.0.1", "::ffff:10.0.0.1", "node-1", "127.example.org", "127.300.0.1"])(
  "a transport refuses %s without TLS or consent",
  (host) => {
    expect(() => newNode(1, { host })).toThrow(REFUSAL);
    newNode(1, { host, insecure: true });
    newNode(1, { host, tls: new TestAuthority().credentials(1) });
  },
);

it.each(["127.0.0.1", "127.0.1.7", "::1", "::ffff:127.0.0.1", "localhost"])("%s needs neither", (host) => {
  expect(() => newNode(1, { host })).not.toThrow();
});

it("takes consent from the variable, unless the program refuses it", () => {
  vi.stubEnv("METALRAFT_INSECURE", "false");
  expect(() => newNode(1, { host: "::" })).toThrow(REFUSAL);
  vi.stubEnv("METALRAFT_INSECURE", "true");
  newNode(1, { host: "::" });
  expect(() => newNode(1, { host: "::", insecure: false })).toThrow(REFUSAL);
});

it("does not take a text for consent, or quote it, because it may be a misplaced secret", () => {
  expect(() => newNode(1, { host: "::", insecure: "false" as never })).toThrow("is a string: give true or false");
});

it("a replica and a server refuse to start", async () => {
  await expect(
    startReplica(machine, { data: null, address: "127.0.0.1:7001", listen: "0.0.0.0:7001" }),
  ).rejects.toThrow(REFUSAL);
  await expect(startServer({ host: "0.0.0.0" })).rejects.toThrow(REFUSAL);
});
