/** Computed delays stay within the range of `setTimeout`. Node would shorten others, and print a warning into the log. */

import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, it, onTestFinished, vi } from "vitest";
import { HttpMemberClient } from "../../../host/server/environment/member-client.js";
import { startServer } from "../../../host/server/start-server.js";
import { CliProcess, eventually } from "../../support/processes/harness.js";

const MAX_MS = 2 ** 31 - 1;

/** @returns a function that lists the delays from now on that are out of range */
function watchDelays(): () => unknown[] {
  const timer = vi.spyOn(globalThis, "setTimeout");
  onTestFinished(() => timer.mockRestore());
  return () => timer.mock.calls.map(([, ms = 0]) => ms).filter((ms) => !(ms >= 0 && ms <= MAX_MS));
}

it("a request to a member whose time is already over", async () => {
  const silent = createServer((socket) => socket.on("error", () => undefined).resume());
  await once(silent.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void silent.close());
  const [client, outOfRange] = [new HttpMemberClient(), watchDelays()];
  onTestFinished(() => client.close());
  const request = { method: "GET", target: "/", headers: {}, body: new Uint8Array(0), maxResponseBytes: 0 };
  const to = { host: "127.0.0.1", port: (silent.address() as AddressInfo).port };
  const outcome = await client.request(to, { ...request, timeout: -1300 });
  expect(outcome).toHaveProperty("reason", expect.stringContaining("within 0 ms"));
  expect(outOfRange()).toEqual([]);
});

it("the stop of a server with the longest request timeout", async () => {
  const server = await startServer({ requestTimeout: MAX_MS });
  const outOfRange = watchDelays();
  await server.stop();
  expect(outOfRange()).toEqual([]);
});

it("lease keep-alive, for a lease of 90 days", async () => {
  const server = await startServer();
  onTestFinished(() => server.stop());
  const grant = () => fetch(`${server.url}/v1/leases`, { method: "POST", body: `{"ttl":${90 * 86_400}}` });
  const { id } = await (await grant()).json();
  const command = new CliProcess(["lease", "keep-alive", id, "--node", server.url]);
  await eventually("a renewal", () => command.stdout || undefined);
  // A renewal without a pause would come between these.
  for (let round = 0; round < 50; round++) await (await grant()).arrayBuffer();
  expect([command.stdout, command.stderr]).toEqual([`lease ${id} lives for 7776000 s\n`, ""]);
});
