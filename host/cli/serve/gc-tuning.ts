/**
 * Keeps the garbage collector's pauses short, and rare.
 *
 * New objects: V8 makes them in a space of their own, and a pause is as long as it takes to move what is still in use there. V8 lets the space grow to
 * 32 MiB, and in later versions to more: then a pause takes 10 ms and longer. With this limit it takes a few ms. The program needs less CPU time, too,
 * because the space fits into the processor's cache. In so small a space, one thread collects. Several would spend more time on sharing the work than it
 * takes: a write over HTTP costs the leader a tenth more CPU time with them. Node's option --max-semi-space-size does the same, but only before the
 * process starts.
 *
 * Old objects: V8 searches all of them whenever the program has taken some MB, and counts what is outside of its heap. There a busy store takes and gives back
 * hundreds of MB a second. So V8 would search several times a second, find nearly nothing, and some of the pauses would take 10 ms. It may search later. Old
 * objects stay where they are: to move them together takes up to 15 ms, and saves a few MB, because the records of a store are not among them.
 *
 * Bytecode: V8 drops a function's bytecode if it has not run for five full collections. A busy store has one every second, so each snapshot would
 * compile its functions again. Here all bytecode is kept.
 */

import { PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { isChosen } from "../process/engine-options.js";

/** The space for new objects is allowed to double while it is smaller than this. */
const ENOUGH_BYTES = 4 << 20;
/** By how many percent the memory in use may grow until V8 searches all objects again. */
const GROWTH = 300;

export interface YoungSpace {
  /** Its present size in bytes. */
  size(): number;
  /** By what it grows when much of it stays in use. */
  setGrowth(factor: 1 | 2): void;
}

const YOUNG_SPACE: YoungSpace = {
  size: () => getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space")?.space_size ?? 0,
  setGrowth: (factor) => setFlagsFromString(`--semi-space-growth-factor=${factor}`),
};

/** @returns a function that is called at the start and after each collection: V8 also makes the space smaller, when there is little to do */
export function growthLimit(space: YoungSpace): () => void {
  let isLimited = false;
  return () => {
    const isEnough = space.size() >= ENOUGH_BYTES;
    if (isEnough === isLimited) return;
    isLimited = isEnough;
    space.setGrowth(isEnough ? 1 : 2);
  };
}

/** For the whole process. What the operator has chosen stays. */
export function shortenPauses(): void {
  if (!isChosen("heap-growing-percent")) setFlagsFromString(`--heap-growing-percent=${GROWTH}`);
  if (!isChosen("flush-bytecode")) setFlagsFromString("--no-flush-bytecode");
  if (isChosen("semi-space")) return;
  for (const flag of ["--no-parallel-scavenge", "--no-compact"]) setFlagsFromString(flag);
  const limit = growthLimit(YOUNG_SPACE);
  // While the program was being loaded, the space has grown. It may grow several times until the observer is told.
  limit();
  new PerformanceObserver(limit).observe({ entryTypes: ["gc"] });
}
