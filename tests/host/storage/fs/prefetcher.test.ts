/** Fetching files into the page cache ahead of their readers. */

import { expect, test } from "vitest";
import { CACHED_MS, Prefetcher } from "../../../../host/storage/fs/prefetcher.js";

const MIB = 1 << 20;

function made() {
  const clock = { now: 0 };
  /** File and first MiB of each fetch. */
  const fetched: string[] = [];
  const prefetch = async (file: string, at: number) => void fetched.push(`${file} ${at / MIB}`);
  return { clock, fetched, prefetcher: new Prefetcher({ prefetch }, () => clock.now) };
}

test("a reader waits once, and then finds the next bytes there", async () => {
  const { fetched, prefetcher } = made();
  const waiting = [prefetcher.need("a", MIB, 2 * MIB), prefetcher.need("a", MIB, 2 * MIB)];
  expect(waiting).toEqual([expect.any(Promise), expect.any(Promise)]);
  await Promise.all(waiting);
  expect(fetched).toEqual(["a 0", "a 2", "a 4"]);
  expect(prefetcher.need("a", 3 * MIB, 2 * MIB)).toBeUndefined();
  expect(prefetcher.need("b", 3 * MIB, 2 * MIB)).toEqual(expect.any(Promise));
});

test("what was fetched long ago is fetched again", async () => {
  const { clock, prefetcher } = made();
  await prefetcher.need("a", 0, 1);
  clock.now = CACHED_MS - 1;
  expect(prefetcher.need("a", 0, 1)).toBeUndefined();
  clock.now = CACHED_MS;
  expect(prefetcher.need("a", 0, 1)).toEqual(expect.any(Promise));
});

test("nobody waits for a file system that cannot prefetch", () => {
  expect(new Prefetcher({}).need("a", 0, MIB)).toBeUndefined();
});
