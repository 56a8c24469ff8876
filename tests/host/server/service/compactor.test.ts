/** The compactor, and the history from before an import. */

import { expect, test, vi } from "vitest";
import { KeySpace } from "../../../../host/kv/key-space.js";
import { Compactor } from "../../../../host/server/service/compactor.js";

const VALUE_BYTES = 1 << 20;
const VERSIONS = 16;

test.each([
  ["keeps it while there is room", { limit: 2 * VERSIONS, isFull: false }, VERSIONS - 1],
  ["frees what exceeds its limit", { limit: 4, isFull: false }, 3],
  ["frees all of it in a full store", { limit: 2 * VERSIONS, isFull: true }, 0],
])("a follower with history from before a raised revision %s", async (_, { isFull, limit }, kept) => {
  const space = new KeySpace();
  space.raise(1);
  const change = { key: Buffer.from("a"), value: new Uint8Array(VALUE_BYTES), lease: 0n };
  for (let revision = 1; revision <= VERSIONS; revision++) space.put({ ...change, revision, index: revision });
  space.skipTo(1_000_000);
  const propose = vi.fn();
  const options = { space: () => space, bytes: limit * VALUE_BYTES, isFull: () => isFull, leads: () => false, propose };
  await new Compactor(options).tick();
  while (space.history.clean(1000));
  expect(Math.floor(space.history.olderBytes / VALUE_BYTES)).toBe(kept);
  expect(space.compacted).toBe(1_000_000);
  expect(propose).not.toHaveBeenCalled();
});
