/** `metalraft rollout`, and the lines of `metalraft status` on releases, against a server that plays the members. */

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { checkRollout } from "../../../../host/cli/admin/rollout.js";
import { bundleOf, CODE, exportBundle } from "../../../../host/machine/bundle/format.js";
import { NO_RESYNC } from "../../../../host/member/directory/record.js";
import type { ProgramView } from "../../../../host/replica/operations/remote-admin.js";
import { temporaryDirectory } from "../../../support/processes/harness.js";
import { complaintOf, NOBODY, responseOf, writtenBy } from "../complaint.js";

const BUNDLE = bundleOf(new Map([[CODE, Buffer.from("")]]));
const NEW = BUNDLE.digest;

function member(bundle: string | undefined, activeBundle: string, more: Partial<ProgramView> = {}): ProgramView {
  const health = { standing: "sound", seesDifference: false, skipped: [], resync: NO_RESYNC } as const;
  return {
    version: 1,
    activeVersion: 1,
    previous: "none",
    platform: undefined,
    bundle,
    activeBundle,
    ...health,
    ...more,
  };
}

const DONE = member(NEW, NEW);
const PREPARING = member(NEW, NEW);
const WAITING = member(NEW, "old");
const FAILED = member("bad", "old", { activationFailure: "migrate has failed" });
const check = (...programs: (ProgramView | undefined)[]) =>
  checkRollout(NEW, new Map(programs.map((program, at) => [at + 1, program])));

test.each([
  ["a member that lacks the bundle", [WAITING, member("old", "old")], "member 2 has bundle old"],
  ["a member without bundles", [WAITING, member(undefined, "none")], "member 2 has no bundle"],
  ["a member that is down", [DONE, DONE, undefined], "member 3 does not respond"],
  ["the activation", [DONE, WAITING], `all members have bundle ${NEW}, but it is not active yet`],
  ["the rest of a rollback", [DONE, member("bad", NEW, { bundleRefusal: "refused" })], "member 2 has bundle bad"],
  ["a correction, whatever has failed before it", [WAITING, FAILED], "member 2 has bundle bad"],
  ["a replay", [member(NEW, NEW, { standing: "starting", unreadyReason: "replay" })], "member 1 is not ready: replay"],
  ["members that differ", [member(NEW, "old", { seesDifference: true })], "the members differ"],
  ["a stalled member", [member(NEW, "old", { standing: "stalled", fault: "it hangs" })], "not active yet; it hangs"],
])("rollout waits for %s", (_, programs, obstacle) => {
  expect(check(...programs)).toContain(obstacle);
});

test("rollout ends when the bundle is active everywhere, and fails as soon as one member with it knows why not", () => {
  expect(check(DONE, member(NEW, NEW, { standing: "behind" }))).toBeUndefined();
  expect(() => check(undefined, { ...FAILED, bundle: NEW })).toThrow("migrate has failed");
  expect(() => check(FAILED, { ...WAITING, bundleRefusal: "a column" })).toThrow("a column");
});

/** Each request for node 1's own status takes the next step, and the last one stays. A number is the HTTP status of an error. */
async function play(...steps: (readonly (ProgramView | "silent")[] | number | "hang up")[]): Promise<string[]> {
  let at = -1;
  const server = createServer(({ url = "" }, response) => {
    if (url === "/v1/status") at = Math.min(at + 1, steps.length - 1);
    const step = steps[at] ?? [];
    if (step === "hang up") return void response.destroy();
    if (typeof step === "number")
      return void response.writeHead(step).end(JSON.stringify({ error: "no", message: "not now", definite: true }));
    const id = Number(url.split("/")[3] ?? 1);
    const unreachable = { error: "unreachable member", message: "", definite: true };
    if (step[id - 1] === "silent") return void response.writeHead(504).end(JSON.stringify(unreachable));
    const members = step.map((_, place) => ({ id: place + 1, role: "voter", http: null }));
    const indexes = { term: 1, leader: 1, commit: 1, applied: 1, lastIndex: 1 };
    const node = { cluster: "0x1", machine: "shop", role: "FOLLOWER", core: "", ...indexes };
    const snapshotActivity = step[id - 1] === PREPARING ? "preparing a snapshot" : undefined;
    response.end(JSON.stringify({ ...node, id, members, program: step[id - 1], snapshotActivity }));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  return ["--node", `127.0.0.1:${(server.address() as AddressInfo).port}`];
}

function rollout(): string[] {
  const directory = join(temporaryDirectory(), "machine");
  exportBundle(directory, BUNDLE);
  return ["rollout", directory];
}

test("rollout outlasts the restart and the rate limit of the member that it asks", async () => {
  const node = await play([member("old", "old"), WAITING], 503, "hang up", 429, [WAITING, WAITING], [DONE, DONE]);
  expect(await responseOf([...rollout(), ...node])).toBe(`bundle ${NEW} is active\n`);
  expect(JSON.parse(await responseOf([...rollout(), ...node, "--json"]))).toEqual({ bundle: NEW, active: true });
});

test("rollout warns if the bundle that is now active has a handler turned off", async () => {
  const program = member(NEW, NEW, { skipped: [{ kind: "command", name: "pay" }] });
  expect(await writtenBy([...rollout(), ...(await play([program, program]))], 0)).toEqual({
    stdout: `bundle ${NEW} is active\n`,
    stderr:
      'metalraft: warning: METALRAFT_SKIP has turned off command "pay" on nodes 1, 2: deploy a corrected bundle\n',
  });
});

test("rollout says what it has waited for, and does not wait for a token or a directory", async () => {
  expect(await complaintOf([...rollout(), ...(await play([DONE, FAILED])), "--timeout", "1"])).toBe(
    "waiting: member 2 has bundle bad\nmetalraft: not done after 1 s: member 2 has bundle bad\n",
  );
  expect(await complaintOf([...rollout(), ...(await play(401))])).toBe("metalraft: not now\n");
  expect(await complaintOf(["rollout", "absent", ...NOBODY])).toMatch(/bundle.json is missing.*name the directory/);
});

test("status shows the standings, each reason against a release once, and the handlers that are off", async () => {
  const refused = { ...WAITING, activationFailure: "a column is missing" };
  const skipped = [{ kind: "command", name: "pay" } as const, { kind: "due", name: "expire" } as const];
  const node = await play([
    { ...refused, bundleRefusal: "a column is missing", skipped },
    { ...refused, standing: "behind", skipped: skipped.slice(0, 1) },
    { ...FAILED, activationFailure: "migrate has failed:\nforged line" },
  ]);
  const shown = await responseOf(["status", ...node]);
  expect(shown).toContain("\nstandings: node 1 sound, node 2 behind, node 3 sound\n");
  expect(shown.split("which is not active\n").at(-1)?.split("\n")).toEqual([
    "a column is missing",
    expect.stringMatching(/^migrate has failed:.+forged line$/),
    'METALRAFT_SKIP has turned off command "pay" on nodes 1, 2: deploy a corrected bundle',
    'METALRAFT_SKIP has turned off timer "expire" on node 1: deploy a corrected bundle',
    "",
  ]);
});

test("a silent member may be migrating, or blocked by a handler", async () => {
  const node = await play([WAITING, WAITING, "silent"]);
  expect(await complaintOf([...rollout(), ...node, "--timeout", "1"])).toMatch(/not done .* a higher --timeout\n$/);
  expect(await responseOf(["status", ...node])).toMatch(/node 3 does not answer.*its standard error/);
});

test("status says what a standing is if no reason follows", async () => {
  const shown = await responseOf(["status", ...(await play([DONE]))]);
  expect(shown).toContain("\nstandings: node 1 sound\na standing describes the health of a node");
});

test("status explains a difference before the standings, speaks of nodes, and has no empty column", async () => {
  const differing = { ...DONE, seesDifference: true };
  const shown = await responseOf(["status", ...(await play([differing, { ...differing, fault: "member 2 lags" }]))]);
  expect(shown).toMatch(/the nodes differ.*\n.*found to be wrong.*\nstandings: .*\nnode 2 lags\n/);
  expect(shown).not.toMatch(/http|member/);
});

test("status and rollout fail if no majority agrees, but not for one wrong member of three", async () => {
  const wrong = member(NEW, NEW, { standing: "wrong" });
  const [split, outvoted] = [await play([DONE, wrong, wrong]), await play([DONE, DONE, wrong])];
  const message = 'only 1 of 3 may serve: run "metalraft resync';
  expect((await writtenBy(["status", ...split], 1)).stdout).toContain(message);
  expect(await complaintOf([...rollout(), ...split])).toContain(message);
  for (const command of [["status"], rollout()])
    expect(await responseOf([...command, ...outvoted])).not.toContain("majority");
});

test("status mentions a snapshot in progress", async () => {
  const shown = await responseOf(["status", ...(await play([PREPARING, DONE]))]);
  expect(shown.match(/^node \d is .*/gm)).toEqual(["node 1 is preparing a snapshot"]);
});

test("status prints a failure that all nodes share once", async () => {
  const node = await play([1, 2].map((id) => ({ ...FAILED, activationFailure: `on member ${id}, it fails` })));
  expect(await responseOf(["status", ...node])).toMatch(/not active\non nodes 1, 2, it fails\n$/);
});
