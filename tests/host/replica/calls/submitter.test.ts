import { describe, expect, it } from "vitest";
import type { Admission } from "../../../../host/replica/calls/limits.js";
import { Submitter } from "../../../../host/replica/calls/submitter.js";
import { NEWEST_CLUSTER_VERSION } from "../../../../host/replica/state/cluster-version.js";
import { decodeEntry, EntryKind, encodeEntry } from "../../../../host/replica/state/entry.js";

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
    forwarding: { send },
    versions: {
      version: 1,
      clusterVersion: NEWEST_CLUSTER_VERSION,
      hasCommand: (name: string) => !withdrawn.has(name),
    },
    limits: { enter: (call: Admission) => calls.push(call), release: () => undefined },
    activationFailure: () => undefined,
    describeOutage: () => "",
    runtime: { after: (_ms: number, task: () => void) => queueMicrotask(task) },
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

describe("after a command has expired while its batch was in flight, a later command", () => {
  async function expireSecond() {
    const member = follower();
    for (const name of ["a", "b"]) member.submit(name);
    await settle();
    member.submit("c");
    member.calls[1]?.expire("its time is up");
    return member;
  }

  it.each(["completes", "expires"])("waits until the first %s, if the batch may arrive late", async (end) => {
    const { batches, calls, sent, submitter } = await expireSecond();
    batches[0]?.respond(0);
    await settle();
    batches[1]?.respond();
    await settle();
    expect(sent()).toEqual(["a,b", "a"]);
    if (end === "completes") submitter.completed(1, { result: undefined });
    else calls[0]?.expire("its time is up");
    await settle();
    // From this entry on, the session refuses the expired command.
    expect(batches[2]).toMatchObject({ names: ["c"], lowest: 3 });
  });

  it("does not wait if the leader has taken the batch", async () => {
    const { batches, sent } = await expireSecond();
    batches[0]?.respond();
    await settle();
    expect(sent()).toEqual(["a,b", "c"]);
  });

  it("does not wait in a new term, in which the batch is refused", async () => {
    const { sent, status, submitter } = await expireSecond();
    status.term++;
    submitter.wake();
    await settle();
    expect(sent()).toEqual(["a,b", "a,c"]);
  });
});
