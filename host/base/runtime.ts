/** Waiting and repeating on the alarms of a runtime, so that a simulator can supply the clock. */

interface Alarms {
  /** @returns a function that cancels the task */
  after(ms: number, task: () => void): () => void;
}

/** Resolves after `ms` ms, or as soon as the signal is aborted. Never rejects. */
export function sleep(runtime: Alarms, ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve();
  return new Promise((resolve) => {
    const wake = () => {
      cancel();
      signal?.removeEventListener("abort", wake);
      resolve();
    };
    const cancel = runtime.after(ms, wake);
    signal?.addEventListener("abort", wake);
  });
}

/** Resolves in the next tick of the event loop. */
export function yieldTick(runtime: { nextTurn(task: () => void): void }): Promise<void> {
  return new Promise((resolve) => runtime.nextTurn(resolve));
}

/**
 * Runs a task every `ms` ms.
 * @returns a function that cancels it
 */
export function repeat(runtime: Alarms, ms: number, task: () => void): () => void {
  const run = () => {
    cancel = runtime.after(ms, run);
    task();
  };
  let cancel = runtime.after(ms, run);
  return () => cancel();
}

/** Waits for work, and tells whether it has succeeded. Its error is dropped. */
export function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}
