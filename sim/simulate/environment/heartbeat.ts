/**
 * The sign of life of a worker of `metalraft sim --machine`. Code that loops for ever can be stopped only from another
 * thread, so the worker keeps its position in shared memory.
 */

import { setInterval } from "node:timers";
import { type Call, subjectOf } from "../calls.js";

/** The words of a heartbeat. BEATS is 0 while the worker is not watched. NAME is the length of the call's name. */
const Word = { BEATS: 0, SEED: 1, IS_QUERY: 2, NAME: 3, COUNT: 4 } as const;
const MAX_NAME_LENGTH = 128;
const HEAD_BYTES = Word.COUNT * Float64Array.BYTES_PER_ELEMENT;
const IDLE_BEAT_MS = 500;

export class Heartbeat {
  /** The heartbeat of this thread, if another one watches it. */
  static own: Heartbeat | undefined;
  readonly #words: Float64Array;
  readonly #name: Uint16Array;

  constructor(readonly memory = new SharedArrayBuffer(HEAD_BYTES + MAX_NAME_LENGTH * Uint16Array.BYTES_PER_ELEMENT)) {
    this.#words = new Float64Array(memory, 0, Word.COUNT);
    this.#name = new Uint16Array(memory, HEAD_BYTES);
  }

  get beats(): number {
    return this.#words[Word.BEATS] ?? 0;
  }

  /** The seed of the run in progress. */
  get seed(): number {
    return this.#words[Word.SEED] ?? 0;
  }

  /** Names the last call that the run has begun, if there is one. */
  get subject(): string | undefined {
    const name = String.fromCharCode(...this.#name.subarray(0, this.#words[Word.NAME]));
    return name === "" ? undefined : subjectOf({ kind: this.#words[Word.IS_QUERY] ? "query" : "command", name });
  }

  /** Makes this the thread's heartbeat. It beats with each run and each call, and while the event loop turns. */
  start(seed: number): void {
    Heartbeat.own = this;
    this.noteRun(seed);
    setInterval(() => this.#beat(), IDLE_BEAT_MS).unref();
    process.once("exit", () => this.#words.fill(0));
  }

  noteRun(seed: number): void {
    this.#words[Word.SEED] = seed;
    this.#words[Word.NAME] = 0;
    this.#beat();
  }

  noteCall(kind: Call["kind"], name: string): void {
    const length = Math.min(name.length, MAX_NAME_LENGTH);
    for (let at = 0; at < length; at++) this.#name[at] = name.charCodeAt(at);
    this.#words[Word.NAME] = length;
    this.#words[Word.IS_QUERY] = Number(kind === "query");
    this.#beat();
  }

  #beat(): void {
    this.#words[Word.BEATS] = this.beats + 1;
  }
}
