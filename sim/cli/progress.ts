/** Progress of a long run on standard error: a bar that is redrawn on a terminal, otherwise a line now and then. */

import { tell } from "../../host/cli/process/output.js";

/** The time between two drawings of the progress bar, in ms. */
const BAR_INTERVAL = 100;
const LINE_INTERVAL = 2000;
const BAR_WIDTH = 20;

export class Progress {
  readonly #start = performance.now();
  #shown = this.#start;
  #isDrawn = false;

  constructor(private readonly stream: NodeJS.WriteStream = process.stderr) {}

  /** Time since the start, in ms. */
  get elapsed(): number {
    return performance.now() - this.#start;
  }

  /** Shows the progress. `share` is the part that is done, from 0 to 1; undefined if the total is unknown. */
  update(share: number | undefined, text: string): void {
    const { columns, isTTY } = this.stream;
    const now = performance.now();
    if (now - this.#shown < (isTTY ? BAR_INTERVAL : LINE_INTERVAL)) return;
    this.#shown = now;
    const seconds = Math.round(this.elapsed / 1000);
    const done = share === undefined ? undefined : Math.min(1, share);
    const line = `${done === undefined ? "" : `${Math.round(done * 100)} %, `}${seconds} s: ${text}`;
    if (!isTTY) {
      tell(line);
      return;
    }
    this.clear();
    // A line that wraps could not be redrawn. Some terminals do not know their width.
    this.stream.write(`[${barOf(done, seconds)}] ${line}`.slice(0, (columns || 80) - 1));
    this.#isDrawn = true;
  }

  /** Removes the bar, before other output. */
  clear(): void {
    if (!this.#isDrawn) return;
    this.#isDrawn = false;
    this.stream.cursorTo(0);
    this.stream.clearLine(1);
  }
}

/** Draws the progress bar. If the share that is done is unknown, it shows a moving mark. */
function barOf(share: number | undefined, seconds: number): string {
  const filled =
    share === undefined ? `${"-".repeat(seconds % BAR_WIDTH)}#` : "#".repeat(Math.round(share * BAR_WIDTH));
  return filled.padEnd(BAR_WIDTH, "-");
}
