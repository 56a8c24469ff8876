/**
 * The life of one item in an outbox. It is in flight while it is "sending" or "recording", and otherwise at rest:
 *
 *   unsent       it is new, or the end of a term has aborted its `send`
 *   done         the command `done` has run
 *   failed       `send` has failed, and the command `failed` was called
 *   unrecorded   `send` has succeeded, but the command `done` has not
 *
 * A slot at rest is normally freed by the next reading. If that still lists the item, a pause and a new attempt follow.
 */

import { invariant } from "../../base/invariant.js";
import { checkData } from "../../machine/codec.js";
import { DataError } from "../../machine/plain-data.js";
import { OutcomeUnknownError, TooLargeError } from "../../node/errors.js";
import { textOf } from "../calls/handler-monitor.js";
import type { Outcome } from "../state/outcome.js";
import type { OutboxItem, OutboxPorts, OutboxSettings } from "./options.js";

type RestState = "unsent" | "done" | "failed" | "unrecorded";
type State = RestState | "sending" | "recording";

const TRANSITIONS: Readonly<Record<State, readonly State[]>> = {
  unsent: ["sending"],
  sending: ["recording", "unsent"],
  recording: ["done", "failed", "unrecorded"],
  // The id may belong to a new item by now, which `done` alone would drop.
  done: ["sending"],
  failed: ["sending"],
  unrecorded: ["recording"],
};

/** The pauses before an item's next attempt, in ms. A pause doubles with each attempt that ends in the same state. */
const PAUSES: Readonly<Record<RestState, { readonly first: number; readonly max: number }>> = {
  unsent: { first: 1, max: 1 },
  done: { first: 5000, max: Number.POSITIVE_INFINITY },
  failed: { first: 500, max: 30_000 },
  unrecorded: { first: 500, max: 30_000 },
};

/** The failures in a row after which an item that is still listed counts as stuck, and not just as due again. */
const STUCK_AFTER_FAILURES = 3;

interface SlotOwner {
  readonly settings: OutboxSettings;
  readonly ports: OutboxPorts;
  readonly counts: { sent: number; failed: number };
  wake(): void;
  watchSend(id: OutboxItem["id"]): (() => void) | undefined;
  report(kind: "outbox-failed" | "outbox-stuck", topic: string, text: string): void;
}

export class Slot {
  /** The attempt in flight; undefined at rest. */
  attempt: Promise<void> | undefined;
  /** The monotonic time before which the item's next attempt must not begin. */
  notBefore = Number.NEGATIVE_INFINITY;
  isStuck = false;
  /** Aborts a `send` in flight, which is no failure. */
  abort: (() => void) | undefined;
  #state: State = "unsent";
  /** The number of attempts in a row that have ended in the same state. */
  #streak = 0;
  #result: unknown;

  constructor(
    private readonly id: OutboxItem["id"],
    private readonly outbox: SlotOwner,
  ) {}

  begin(item: OutboxItem, token: number): void {
    const before = this.#state;
    this.attempt = this.#deliver(item, token, this.outbox.settings).then((state) => {
      const { first, max } = PAUSES[state];
      this.#enter(state);
      this.#streak = state === before ? this.#streak + 1 : 1;
      this.notBefore = this.outbox.ports.now() + Math.min(first * 2 ** (this.#streak - 1), max);
      this.attempt = undefined;
      this.outbox.wake();
    });
  }

  /** Reports an item as stuck if a reading after its last attempt still lists it, although it should not. */
  stillListed(): void {
    const { done, failed } = this.outbox.settings;
    const text = `still lists item ${textOf(this.id)} after command`;
    if (this.#state === "done")
      this.#reportStuck(done, `${text} "${done}", and sends it again: remove it there, and never reuse an id`);
    else if (this.#state === "failed" && this.#streak >= STUCK_AFTER_FAILURES)
      this.#reportStuck(failed, `${text} "${failed}", so it holds up other items: postpone or remove it there`);
  }

  async #deliver(item: OutboxItem, token: number, settings: OutboxSettings): Promise<RestState> {
    const outcome = this.#state === "unrecorded" ? { result: this.#result } : await this.#send(item, token, settings);
    if (outcome === "aborted") return "unsent";
    this.#enter("recording");
    if ("result" in outcome) {
      this.#result = outcome.result;
      return (await this.#record(settings.done, outcome)) ? "done" : "unrecorded";
    }
    // A command's input must not contain half of a surrogate pair.
    const error = textOf(outcome.error).replace(/\p{Surrogate}/gu, "\ufffd");
    this.outbox.counts.failed++;
    this.outbox.report("outbox-failed", "send", `could not send item ${textOf(this.id)}: ${error}`);
    await this.#record(settings.failed, { error });
    return "failed";
  }

  /** Calls `send`. It resolves when the signal is aborted, even if `send` ignores that. A later success is recorded. */
  #send(item: OutboxItem, token: number, { done, send, timeout }: OutboxSettings): Promise<Outcome | "aborted"> {
    this.#enter("sending");
    const controller = new AbortController();
    const { signal } = controller;
    return new Promise((resolve) => {
      const end = (outcome: Outcome | "aborted") => {
        cancelTimeout();
        this.abort = undefined;
        resolve(outcome);
      };
      const cancelTimeout = this.outbox.ports.after(timeout, () => {
        const error = new DOMException(`send took longer than the timeout of ${timeout} ms`, "TimeoutError");
        end({ error });
        controller.abort(error);
      });
      this.abort = () => {
        end("aborted");
        controller.abort();
      };
      const succeed = (result: unknown) => {
        this.outbox.counts.sent++;
        if (signal.aborted) void this.#record(done, { result });
        else end({ result });
      };
      const sending = async () => {
        // The watch outlasts the signal, because a loop of retries may begin to spin when that is aborted.
        const endWatch = this.outbox.watchSend(this.id);
        try {
          return checkResponse(await send(item, { signal, token }));
        } finally {
          endWatch?.();
        }
      };
      sending().then(succeed, (error) => signal.aborted || end({ error }));
    });
  }

  /** Runs the command that records an item's outcome. Resolves with whether it has succeeded. */
  async #record(command: string, outcome: Outcome): Promise<boolean> {
    try {
      await this.outbox.ports.commands[command]?.({ id: this.id, ...outcome }, { timeout: Number.POSITIVE_INFINITY });
      return true;
    } catch (error) {
      if (error instanceof OutcomeUnknownError) return false;
      const problem = "result" in outcome ? checkResult(outcome.result, error) : undefined;
      if (problem !== undefined && "result" in outcome) {
        const text = `drops the result of item ${textOf(this.id)}, because send must return plain data, or nothing`;
        // A response is returned only to be checked.
        if (!isResponse(outcome.result)) this.outbox.report("outbox-stuck", "result", `${text}: ${problem}`);
        return this.#record(command, { result: undefined });
      }
      const hint = error instanceof DataError ? ". The command must return plain data, or nothing" : "";
      const text = `cannot record item ${textOf(this.id)} with command "${command}": ${textOf(error)}${hint}`;
      this.#reportStuck(command, text);
      return false;
    }
  }

  #reportStuck(command: string, text: string): void {
    this.isStuck = true;
    this.outbox.report("outbox-stuck", `command ${command}`, text);
  }

  #enter(state: State): void {
    invariant(TRANSITIONS[this.#state].includes(state), "an outbox's item follows the table of transitions");
    this.#state = state;
  }
}

/**
 * Throws if `send` has returned an HTTP response that does not prove a delivery. `fetch` also resolves for status 500,
 * and after a redirect that has led to a login page, or has turned the request into a GET without its body. A repeated
 * item is better than a lost one.
 */
function checkResponse(result: unknown): unknown {
  if (!isResponse(result)) return result;
  const { ok, redirected, status, url } = result;
  if (ok && !redirected) return result;
  const target = url.replace(/[?#].*/, "");
  const hint = `, after a redirect to ${target}, which may not have got the item: give fetch the final URL`;
  throw new Error(`send returned a response with status ${status}${redirected ? hint : ""}`);
}

function isResponse(value: unknown): value is Response {
  return Object.prototype.toString.call(value) === "[object Response]";
}

/**
 * Why the log cannot hold a result; undefined if it can. This is asked only after `done` has failed, because the
 * command's schema may turn the result into plain data.
 */
function checkResult(result: unknown, failure: unknown): string | undefined {
  if (failure instanceof TooLargeError && result !== undefined) return textOf(failure);
  try {
    checkData({ result }, "the command", "input");
    return undefined;
  } catch (error) {
    return textOf(error);
  }
}
