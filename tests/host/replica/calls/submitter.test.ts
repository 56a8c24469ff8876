import { describe, expect, it } from "vitest";
import type { Admission } from "../../../../host/replica/calls/limits.js";
import { Submitter } from "../../../../host/replica/calls/submitter.js";
import { NEWEST_CLUSTER_VERSION } from "../../../../host/replica/state/cluster-version.js";
import { decodeEntry, EntryKind, encodeEntry } from "../../../../host/replica/state/entry.js";
import { SESSION_WINDOW } from "../../../../host/replica/state/replica-sessions.js";

const settle = () => new Promise(setImmediate);

/** A follower's submitter, whose batches the test responds to. */
function follower() {
  const batches: { readonly names: string[]; readonly lowest: number; respond(count?: number): void }[] = [];
  const send = (_leader: number, _term: number, entries: Uint8Array[]) =>
    new Promise((resolve) => {
      const decoded = entries.map((entry) => decodeEntry(entry));
      const respond = (count = entries.length) => resolve(count);
      batches.push({ names: decoded.map(({ name }) => name), lowest: decoded[0]?.lowest ?? 0, respond });
    });
  const withdrawn = new Set<string>();
  const calls: Admission[] = [];
  const status = { id: 1, leader: 2, running: true, term: 0 };
  const submitter = new Submitter({
    node: { status, requests: { fragmentBytes: 1000 } },
    forwarding: { send, held: new Promise(() => undefined) },
    versions: {
      version: 1,
      clusterVersion: NEWEST_CLUSTER_VERSION,
      hasCommand: (name: string) => !withdrawn.has(name),
    },
    limits: { enter: (call: Admission) => calls.push(call), release: () => undefined },
    activationFailure: () => undefined,
    describeOutage: () => "",
    runtime: { after: (_ms: number, task: () => void) => queueMicrotask(task), random: () => 0.5 },
  } as never);
  submitter.session = 7;
  const submit = (name: string) => {
    const entry = encodeEntry(EntryKind.COMMAND, new Uint8Array(1), Buffer.from(name));
    submitter.submit(name, entry, undefined, true).catch(() => undefined);
  };
  return { batches, calls, sent: () => batches.map(({ names }) => names.join()), status, submit, submitter, withdrawn };
}

it("sends the later commands if one is withdrawn before the response to its batch arrives", async () => {
  const { batches, sent, submit, submitter, withdrawn } = follower();
  submit("new");
  await settle();
  submit("old");
  withdrawn.add("new");
  submitter.withdrawn(7, 1);
  batches[0]?.respond();
  await settle();
  expect(sent()).toEqual(["new", "old"]);
});

it("sends only the unsent commands in a new session, if a snapshot lacks the old one", async () => {
  const { sent, submit, submitter } = follower();
  submit("sent");
  await settle();
  submit("unsent");
  submitter.restored({ find: () => undefined } as never);
  expect(submitter.session).toBe(0);
  submitter.session = 8;
  await settle();
  expect(sent()).toEqual(["sent", "unsent"]);
});

describe("a waiting command is sent without a further call", () => {
  it("when its session has been evicted, and a new one is open", async () => {
    const { batches, sent, submit, submitter } = follower();
    submit("a");
    await settle();
    batches[0]?.respond();
    await settle();
    submitter.evicted(7);
    await settle();
    batches[1]?.respond();
    await settle();
    submitter.registered("1/0.5", 8);
    await settle();
    expect(sent()).toEqual(["a", "", "a"]);
  });

  it.each(["completes", "expires"])("when the session's window is full, and its first command %s", async (how) => {
    const { batches, calls, sent, submit, submitter } = follower();
    for (let count = 0; count < SESSION_WINDOW; count++) submit("early");
    submit("last");
    await settle();
    // Each response brings the next batch.
    for (const { respond } of batches) {
      respond();
      await settle();
    }
    expect(sent().join()).not.toContain("last");
    if (how === "completes") submitter.completed(1, { result: undefined });
    else calls[0]?.expire("its time is up");
    await settle();
    expect(sent().at(-1)).toBe("last");
  });
});

describe("a command that expires while its batch is in flight", () => {
  async function twoInFlight() {
    const member = follower();
    for (const name of ["a", "b"]) member.submit(name);
    await settle();
    member.submit("c");
    return { ...member, expire: (index: number) => member.calls[index]?.expire("its time is up") };
  }

  it.each([
    ["keeps its place if the batch may arrive late", 0, "a,b,c"],
    ["keeps its place if a duplicate of the batch may arrive late", 1, "b,c"],
    ["is not sent again if the leader has taken it", 2, "c"],
  ])("%s", async (_, count, next) => {
    const { batches, expire, sent } = await twoInFlight();
    expire(1);
    batches[0]?.respond(count);
    await settle();
    expect(sent()).toEqual(["a,b", next]);
  });

  it("is left out once the session refuses it", async () => {
    const { batches, expire } = await twoInFlight();
    expire(1);
    expire(0);
    batches[0]?.respond(0);
    await settle();
    expect(batches[1]).toMatchObject({ names: ["c"], lowest: 3 });
  });

  it.each(["before", "after"])("is left out in a new term, if it expires %s its start", async (when) => {
    const { expire, sent, status, submitter } = await twoInFlight();
    if (when === "before") expire(1);
    // A leader that holds its entries back begins the term without a batch.
    Object.assign(status, { term: 1, leader: 1 });
    submitter.wake();
    await settle();
    if (when === "after") expire(1);
    status.leader = 2;
    submitter.wake();
    await settle();
    expect(sent()).toEqual(["a,b", "a,c"]);
  });
});
