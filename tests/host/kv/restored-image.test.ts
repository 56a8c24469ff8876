/** The revisions of a cluster that begins with a backup, and the history that a backup pins. */

import { randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { encodeConfiguration } from "../../../host/core/configuration.js";
import { KvMachine } from "../../../host/kv/machine.js";
import { encodeRequest, NOBODY, type StoreRequest } from "../../../host/kv/request.js";
import { type RestoreOptions, restoredImage } from "../../../host/kv/restored-image.js";

const CONFIGURATION = encodeConfiguration([{ id: 1 }]);
const NOW = Date.UTC(2026, 5, 1);
const PUT: StoreRequest = { kind: "put", request: { key: Buffer.from("k"), value: new Uint8Array(100_000) } };

function apply(machine: KvMachine, ...requests: StoreRequest[]): KvMachine {
  for (const request of requests) machine.apply(encodeRequest(request, NOBODY), { index: 1, term: 1 });
  return machine;
}

/** Backs a machine up, in pieces that end inside the head, and restores it. */
function restore(machine: KvMachine, options: Partial<RestoreOptions> = {}): KvMachine {
  const image = Buffer.concat([CONFIGURATION, ...machine.snapshot()]);
  const parts = [...Array.from(image.subarray(0, 200), (byte) => Uint8Array.of(byte)), image.subarray(200)];
  const { pieces } = restoredImage(parts, { timeOfDay: NOW, randomBytes, ...options });
  return KvMachine.restore(Buffer.concat([...pieces]).subarray(CONFIGURATION.length));
}

test.each([1, 3, 4])(
  "at version %i, revisions go on far above the backup's, and its history is compacted",
  (version) => {
    const backup = apply(new KvMachine(), { kind: "clusterVersion", version }, PUT, PUT);
    const restored = restore(backup);
    const { compacted, history, revision } = restored.space;
    expect(revision).toBeGreaterThan(1e12);
    expect(compacted).toBe(revision);
    const stored = () => restored.space.keyValue(history.find(Buffer.from("k")));
    expect(stored()).toMatchObject({ createRevision: 2, modRevision: 3, version: 2 });
    apply(restored, PUT);
    expect(stored()).toMatchObject({ createRevision: 2, modRevision: revision + 1, version: 3 });
    expect(restore(restored, { keepsRevisions: true }).digest()).toBe(restored.digest());
  },
);

test("a second restore of the same backup is above all that the first cluster can have written", () => {
  const backup = apply(new KvMachine(), { kind: "clusterVersion", version: 4 }, PUT);
  const first = restore(backup).space.revision;
  expect(restore(backup, { timeOfDay: NOW + 60_000 }).space.revision).toBeGreaterThanOrEqual(first + 60 * 100_000);
});

test.each([0, Date.UTC(2500, 0, 1)])("with a clock at %i, the revision jumps by a billion", (timeOfDay) => {
  const backup = apply(new KvMachine(), { kind: "clusterVersion", version: 4 }, PUT);
  expect(restore(backup, { timeOfDay }).space.revision).toBe(1_000_000_002);
});

test.each([0, 1])("a backup that is given up after %i pieces pins no history", (count) => {
  const machine = apply(new KvMachine(), { kind: "clusterVersion", version: 4 }, PUT);
  const pieces = machine.snapshot()[Symbol.iterator]();
  if (count > 0) pieces.next();
  pieces.return?.();
  apply(machine, ...Array(30).fill(PUT), { kind: "compact", revision: 32 });
  while (machine.space.history.clean(100));
  expect(machine.space.history.log.live).toBeLessThan(300_000);
});
