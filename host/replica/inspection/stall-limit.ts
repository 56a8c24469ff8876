/** An inspection reports a handler that does not finish. It has no operator who could stop it, so it also has to give up. */

import { openWatchdog } from "../faulty-code/watchdog.js";
import { type Handler, nameHandler, STALL_MS, StallMonitor } from "../state/stall-monitor.js";

/** The ms for which a stalled handler is awaited, if something may still wake it. A migration may take any time. */
const MAX_STALL_MS = 50_000;

/** Starts a timer that does not keep the process alive, so Node tells when nothing is left to wake a handler. */
function after(ms: number, task: () => void): () => void {
  const timer = setTimeout(task, ms).unref();
  return () => clearTimeout(timer);
}

/**
 * Does work that runs handlers, and gives up on one that does not finish.
 * @param tell gets a line of progress
 * @throws an error that names the handler
 */
export async function limitStalls<Result>(
  tell: (line: string) => void,
  work: (stalls: StallMonitor) => Promise<Result>,
): Promise<Result> {
  let [cancel, fail] = [() => {}, (_: Error) => {}];
  const giveUp = (reason: string) => {
    const handler = stalls.abandon();
    if (handler !== undefined) fail(new Error(`${nameHandler(handler)} ${reason}: ${hintFor(handler)}`));
  };
  const onIdle = () => giveUp("never finishes, because nothing can settle its promise");
  const watchdog = openWatchdog(STALL_MS);
  const stalls: StallMonitor = new StallMonitor(
    { after, now: () => performance.now() },
    {
      advise: ({ kind }) => `press Ctrl-C${kind === "command" ? ", and give --until with the index before it" : ""}`,
      stalled(handler) {
        tell(stalls.describe(handler));
        if (handler.kind !== "migrate") cancel = after(MAX_STALL_MS, () => giveUp("has not finished within a minute"));
      },
      finished: () => cancel(),
    },
    { watchdog },
  );
  process.on("beforeExit", onIdle);
  try {
    return await new Promise<Result>((resolve, reject) => {
      fail = reject;
      work(stalls).then(resolve, reject);
    });
  } finally {
    process.off("beforeExit", onIdle);
    stalls.close();
    watchdog?.close();
    cancel();
  }
}

function hintFor(handler: Handler): string {
  if (handler.kind !== "command") return "correct it";
  const until = `--until ${handler.index - 1} shows the state before it`;
  // A member with a bundle prints its own remedy.
  return handler.bundle === undefined ? `${until}, and "metalraft skip ${handler.index}" lets it fail` : until;
}
