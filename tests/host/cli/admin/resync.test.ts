/** The checks of the source of `metalraft resync`, against a server that plays the members. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { complaintOf, writtenBy } from "../complaint.js";

/** The fields in which a status differs from the usual one, an error status, or a lost connection. */
type Step = { readonly program?: object; readonly [field: string]: unknown } | 429 | 503 | 504 | "hang up";

const ERRORS = { 429: "busy", 503: "not ready", 504: "unreachable member" };
const OVERWRITTEN = { program: { overwritten: { index: 7, time: 0, afterResync: 0 } } };

/** Plays members 1 and 2. Each request for the status of member 2, the source, takes a step; the last one repeats. */
async function play(...steps: Step[]) {
  const orders: number[] = [];
  let taken = 0;
  const server = createServer(({ method, url = "" }, response) => {
    if (method === "POST") return response.end(JSON.stringify({ from: 2, number: orders.push(taken), differing: [1] }));
    const step = url.endsWith("/2") ? (steps[taken++] ?? steps.at(-1) ?? {}) : {};
    if (step === "hang up") return response.destroy();
    if (typeof step === "number")
      return response.writeHead(step).end(JSON.stringify({ error: ERRORS[step], message: "not now", definite: true }));
    const resync = { number: orders.length, unsaved: [] };
    const program = { version: 1, activeVersion: 1, previous: "none", resync, ...step.program };
    const members = [1, 2].map((id) => ({ id, role: "voter", http: null }));
    const raft = { id: 1, role: "LEADER", term: 1, leader: 1, commit: 9, applied: 9, lastIndex: 9, core: "" };
    return response.end(JSON.stringify({ cluster: "0x1", ...raft, members, ...step, program }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { orders, resync: ["resync", "--from", "2", "--node", `127.0.0.1:${(server.address() as AddressInfo).port}`] };
}

test.each([429, 503, "hang up"] as const)("a request that fails with %s does not skip the check", async (failure) => {
  const { orders, resync } = await play(failure, { corrupt: true });
  expect([await complaintOf(resync), orders]).toEqual([expect.stringMatching(/nothing was done.*add --yes/), []]);
  expect((await writtenBy([...resync, "--yes"], 0)).stderr).toContain("warning: member 2 is the one that differs");
});

test("a source that gives no status is refused, even if it returns at once", async () => {
  const { orders, resync } = await play(504, {});
  expect(await complaintOf(resync)).toContain("member 2 does not respond: start it");
  expect(orders).toEqual([]);
});

test("a lagging source is awaited, and refused if a snapshot has replaced its state", async () => {
  const { orders, resync } = await play({ lastIndex: 3 }, { applied: 3, snapshotIndex: 7 }, OVERWRITTEN);
  expect(await complaintOf(resync)).toMatch(/to catch up.*replaced its own state at 1970.*Nothing was done.*--yes/s);
  expect(orders).toEqual([]);
  expect((await writtenBy([...resync, "--yes"], 0)).stderr).toContain("warning: member 2 had fallen behind");
  // The operator has chosen a state since that snapshot.
  expect((await writtenBy(resync, 0)).stderr).not.toContain("warning");
});

test("a resync fails if a snapshot replaces the state of its source meanwhile", async () => {
  const { resync } = await play({}, OVERWRITTEN);
  expect(await complaintOf(resync)).toMatch(/now have the leader's state.*before-snapshot-7.backup/);
});
