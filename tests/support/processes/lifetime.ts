/** The lifetime of a resource that a test starts: until the end of the test, or of the last test that shares it. */

import { afterAll, beforeAll, onTestFinished } from "vitest";

/** @param hasFailed whether a test that used it has failed */
export type Ending = (hasFailed: boolean) => unknown;

/** Takes what is to be done at the end; what was taken last is done first. */
export type Lifetime = (ending: Ending) => void;

/** A bound on hanging, in ms, for the start of what is shared, and for its end. */
const SHARING_MS = 120_000;

/** Until the test has ended that runs now. */
export const untilTestEnds: Lifetime = (ending) =>
  onTestFinished(async ({ task }) => {
    await ending(task.result?.state === "fail");
  });

/**
 * Starts something once for all tests of the describe() or the file that calls this. They run in order, and each finds what the
 * one before has left. For clusters above all: their starts take most of the time of these tests.
 * @returns a function for the tests that gives them what was started
 */
export function sharedByTests<T>(start: (lifetime: Lifetime) => Promise<T>): () => T {
  const endings: Ending[] = [];
  let started: { readonly value: T } | undefined;
  beforeAll(async () => {
    started = { value: await start((ending) => endings.unshift(ending)) };
  }, SHARING_MS);
  afterAll(async ({ tasks }) => {
    const hasFailed = started === undefined || tasks.some(({ result }) => result?.state === "fail");
    for (const ending of endings) await ending(hasFailed);
  }, SHARING_MS);
  return () => {
    if (started === undefined) throw new Error("what the tests share is there only while they run");
    return started.value;
  };
}
