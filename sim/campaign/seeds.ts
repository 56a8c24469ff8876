/**
 * The queue of seeds that the workers of any campaign share. Exactly one worker takes each seed. They all end when
 * there is no time or no seed left, or there were too many failures.
 */

/** Words in shared memory. From AT_WORK on, there is one for each worker: 1 + the number of its current seed, 0 if it
 * has none. */
export const Shared = { NEXT: 0, FAILURES: 1, AT_WORK: 2 } as const;

/** Failures after which a campaign ends. */
export const MAX_FAILURES = 8;

export interface SeedsTask {
  /** The first seed. */
  readonly seed: number;
  /** Seeds to run, at most. */
  readonly runs: number;
  /** When the time is over, by Date.now(). */
  readonly deadline: number;
  /** The number of this worker, from 0 on. */
  readonly worker: number;
  readonly shared: SharedArrayBuffer;
}

export function sharedWords(workers: number): SharedArrayBuffer {
  return new SharedArrayBuffer((Shared.AT_WORK + workers) * Int32Array.BYTES_PER_ELEMENT);
}

/** Takes seeds from the shared queue, so that no other worker runs them. */
export function* takeSeeds({ deadline, runs, seed, shared, worker }: SeedsTask): Generator<number> {
  const words = new Int32Array(shared);
  while (Date.now() < deadline && Atomics.load(words, Shared.FAILURES) < MAX_FAILURES) {
    const nth = Atomics.add(words, Shared.NEXT, 1);
    if (nth >= runs) return;
    Atomics.store(words, Shared.AT_WORK + worker, 1 + nth);
    yield seed + nth;
    Atomics.store(words, Shared.AT_WORK + worker, 0);
  }
}

/** Whether there are seeds that no worker has taken. */
export function areSeedsLeft({ runs, shared }: SeedsTask): boolean {
  return Atomics.load(new Int32Array(shared), Shared.NEXT) < runs;
}

/** Counts a failed seed in the memory that the workers share. */
export function countFailure({ shared }: SeedsTask): void {
  Atomics.add(new Int32Array(shared), Shared.FAILURES, 1);
}

/** The current seed of a worker that has ended, null if it had none. */
export function takeUnfinished({ seed, shared, worker }: SeedsTask): number | null {
  const atWork = Atomics.exchange(new Int32Array(shared), Shared.AT_WORK + worker, 0);
  return atWork === 0 ? null : seed + atWork - 1;
}
