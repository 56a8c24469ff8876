/**
 * Runs before each test file. Many tests provoke warnings, or call commands that print. Their output is held back, and
 * shown only if something in the file fails.
 */

import { afterAll, beforeEach, type RunnerTask } from "vitest";

/** The writes that are held back, in order; undefined once something has failed. */
let held: (() => void)[] | undefined = [];

/** @returns a function that restores the stream */
function hold(stream: NodeJS.WriteStream): () => void {
  const { write } = stream;
  stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    if (held === undefined) return Reflect.apply(write, stream, [chunk, ...rest]);
    held.push(() => write.call(stream, chunk));
    const callback = rest.at(-1);
    if (typeof callback === "function") process.nextTick(callback);
    return true;
  };
  return () => {
    stream.write = write;
  };
}

function release(): void {
  for (const write of held ?? []) write();
  held = undefined;
}

/** A hook that fails marks its suite, and no test. */
function hasFailed(task: RunnerTask): boolean {
  return task.result?.state === "fail" || (task.type === "suite" && task.tasks.some(hasFailed));
}

const restorers = [hold(process.stdout), hold(process.stderr)];

beforeEach(({ onTestFailed }) => onTestFailed(release));

afterAll((file) => {
  if (hasFailed(file)) release();
  for (const restore of restorers) restore();
});
