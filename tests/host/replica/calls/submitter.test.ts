import { expect, it } from "vitest";
import { Submitter } from "../../../../host/replica/calls/submitter.js";
import { NEWEST_CLUSTER_VERSION } from "../../../../host/replica/state/cluster-version.js";
import { decodeEntry, EntryKind, encodeEntry } from "../../../../host/replica/state/entry.js";

it("sends the later commands if one is withdrawn before the response to its batch arrives", async () => {
  const batches: { readonly names: string[]; respond(): void }[] = [];
  const send = (_leader: number, _term: number, entries: Uint8Array[]) =>
    new Promise((resolve) => {
      batches.push({ names: entries.map((entry) => decodeEntry(entry).name), respond: () => resolve(entries.length) });
    });
  const commands = new Set(["old", "new"]);
  const submitter = new Submitter({
    node: { status: { id: 1, leader: 2, running: true, term: 0 }, requests: { fragmentBytes: 1000 } },
    forwarding: { send },
    versions: { version: 1, clusterVersion: NEWEST_CLUSTER_VERSION, hasCommand: (name: string) => commands.has(name) },
    limits: { enter: () => undefined },
    activationFailure: () => undefined,
  } as never);
  const submit = (name: string) =>
    void submitter.submit(name, encodeEntry(EntryKind.COMMAND, new Uint8Array(1), Buffer.from(name)), undefined, true);
  const settle = () => new Promise(setImmediate);
  submitter.session = 7;
  submit("new");
  await settle();
  submit("old");
  commands.delete("new");
  submitter.withdrawn(7, 1);
  batches[0]?.respond();
  await settle();
  expect(batches.map(({ names }) => names)).toEqual([["new"], ["old"]]);
});
