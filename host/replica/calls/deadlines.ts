/** The timeouts of calls. Calls with the same timeout that begin in the same ms share a timer, which costs more than the rest of a call. */

import type { MemberRuntime } from "../../member/runtime.js";

export interface Timed {
  /** The timer of the call's timeout, while the call waits for it. */
  timer: SharedTimer | undefined;
  /** The call's position among the timer's calls. */
  slot: number;
  /** Ends the call with an error. `reason` is the start of a sentence, such as "the signal was aborted". */
  readonly expire: (reason: string, options?: ErrorOptions) => void;
}

interface SharedTimer {
  readonly began: number;
  readonly timeout: number;
  /** The calls that share this timer; undefined where a call has ended. */
  readonly calls: (Timed | undefined)[];
  readonly cancel: () => void;
  /** The number of calls that still wait. The timer is cancelled when this reaches 0. */
  waiting: number;
}

export class Deadlines {
  /** The timer that further calls may join. */
  #newest: SharedTimer | undefined;

  constructor(private readonly runtime: Pick<MemberRuntime, "after" | "now">) {}

  add(call: Timed, timeout: number): void {
    const now = Math.floor(this.runtime.now());
    if (this.#newest?.began !== now || this.#newest.timeout !== timeout) this.#newest = this.#start(now, timeout);
    call.timer = this.#newest;
    call.slot = call.timer.calls.push(call) - 1;
    call.timer.waiting++;
  }

  remove(call: Timed): void {
    const { slot, timer } = call;
    if (timer === undefined) return;
    call.timer = undefined;
    timer.calls[slot] = undefined;
    if (--timer.waiting > 0) return;
    timer.cancel();
    if (timer === this.#newest) this.#newest = undefined;
  }

  #start(began: number, timeout: number): SharedTimer {
    const calls: SharedTimer["calls"] = [];
    const cancel = this.runtime.after(timeout, () => {
      this.#newest = undefined;
      for (const call of calls) call?.expire(`${timeout} ms have passed`);
    });
    return { began, timeout, calls, cancel, waiting: 0 };
  }
}
