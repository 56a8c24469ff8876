/** Groups with many terms and truncations, whose shared logs lose sectors until hardly a second copy of any entry is left. */

import { expect, test } from "vitest";
import { decodeRecord } from "../../../host/groups/wal/format.js";
import { text } from "../../support/memory-cluster.js";
import { drawFrom } from "../storage/faulty-disk.js";
import { type StoredEntry, storedEntries, wipeSpareSectors } from "../storage/spare-sectors.js";
import { GroupCluster } from "./group-hosts.js";

const GROUPS = [1, 2];
const SEEDS = Array.from({ length: 8 }, (_, i) => i + 1);

/** The envelopes of each group's committed entries. The committed entry of an index is the one that was written last. */
function committedCopies(envelopes: readonly StoredEntry[]): StoredEntry[][] {
  const copies = envelopes.flatMap((envelope) => {
    const record = decodeRecord(envelope.bytes);
    if (typeof record === "string" || !("chunks" in record)) return [];
    return record.chunks.flatMap(({ first, last, term }) =>
      Array.from({ length: last + 1 - first }, (_, i) => ({ name: `${record.group} ${first + i}`, term, envelope })),
    );
  });
  const terms = new Map(copies.map(({ name, term }) => [name, term]));
  return [...terms].map(([name, term]) =>
    copies.filter((copy) => copy.name === name && copy.term === term).map(({ envelope }) => envelope),
  );
}

test.each(SEEDS)("one copy of each committed entry heals all hosts: seed %i", async (seed) => {
  const draw = drawFrom(seed);
  const cluster = new GroupCluster(GROUPS.length, {}, 512);
  const written: string[] = [];
  const converged = () =>
    cluster.until(() => GROUPS.every((group) => cluster.applied(group).every((one) => `${one}` === `${written}`)));
  await cluster.startAll();
  await cluster.allHaveLeaders();
  await cluster.allQuiescent();
  for (let round = 0; round < 3; round++) {
    // The first group's leader is stopped with entries that it must truncate later.
    const cut = cluster.leader(1)?.status.id ?? 0;
    cluster.network.filter = (from) => from !== cut;
    for (const group of GROUPS) void cluster.member(cut).host.node(group)?.propose(text("stale")).catch(String);
    await new Promise((resolve) => setImmediate(resolve));
    await cluster.stop(cut);
    cluster.network.filter = undefined;
    for (const { transport } of cluster.running.values()) transport.events?.unreachable(cut, "it was stopped");
    await cluster.allHaveLeaders();
    for (let left = 1 + draw(4); left > 0; left--) {
      const command = `command ${written.length}`;
      await cluster.settle(Promise.all(GROUPS.map((group) => cluster.leader(group)?.propose(text(command)))));
      written.push(command);
    }
    await cluster.start(cut);
    await converged();
    await cluster.allQuiescent();
  }
  await cluster.stopAll();
  const envelopes = cluster.ids.flatMap((id) => [...storedEntries(cluster.disk(id))]);
  wipeSpareSectors(envelopes, committedCopies(envelopes), draw);
  await cluster.settle(cluster.startAll());
  await converged();
  await cluster.stopAll();
  expect(cluster.told("damage-found")).toHaveLength(3);
  expect(cluster.failures).toEqual([]);
});
