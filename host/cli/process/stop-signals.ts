/** Turns the signals that ask a process to end into one clean stop. */

import { isatty } from "node:tty";

const SIGNALS: readonly NodeJS.Signals[] = ["SIGINT", "SIGTERM", "SIGHUP"];
/** A further SIGINT within this many ms counts as the same one, because a terminal and npm may both deliver it. */
const SAME_KEYSTROKE_MS = 500;

export interface StopRequest {
  /** Resolves with the name of the first signal. */
  readonly requested: Promise<string>;
  /** Stops listening. */
  dispose(): void;
}

/** Listens for signals; `onInsist` is called when someone presses Ctrl-C again because stopping takes too long. */
export function onStopSignals(onInsist: () => void): StopRequest {
  let first: number | undefined;
  let request: (signal: string) => void = () => undefined;
  const requested = new Promise<string>((resolve) => {
    request = resolve;
  });
  const listener = (signal: NodeJS.Signals) => {
    const now = performance.now();
    if (first === undefined) {
      first = now;
      request(signal);
    } else if (signal === "SIGINT" && now - first > SAME_KEYSTROKE_MS) onInsist();
  };
  // Node does not say whether nohup has SIGHUP ignored. A process that nohup started has no terminal.
  const isAttended = [0, 1, 2].some((descriptor) => isatty(descriptor));
  const listeners = SIGNALS.map((signal) => {
    return [signal, signal === "SIGHUP" && !isAttended ? () => undefined : listener] as const;
  });
  for (const [signal, each] of listeners) process.on(signal, each);
  return {
    requested,
    dispose: () => {
      for (const [signal, each] of listeners) process.off(signal, each);
    },
  };
}
