/**
 * Everything that a driver would send to a core, call by call, with the responses to the core's effects, and the digest
 * of the core's results after each call. Engines that play the same tape must produce the same digests.
 */

import { Digest } from "../../base/digest.js";
import { FrameBuffer } from "../remote/frames.js";
import { FrameKind } from "../remote/protocol.js";
import { region } from "../remote/region.js";

const INITIAL_BYTES = 1 << 20;
const NO_BYTES = new Uint8Array(0);

export class Tape {
  #sent = region(INITIAL_BYTES).bytes;
  #length = 0;
  /** Where each call ends. */
  readonly #ends: number[] = [];
  /** The digest after each call. */
  readonly #digests: string[] = [];
  readonly #titles: string[] = [];
  #inputs = 0;
  readonly #digest = new Digest();
  readonly #frame = new FrameBuffer();

  get calls(): number {
    return this.#ends.length;
  }
  /** Number of calls that are inputs, and neither part of a start nor a flush. */
  get inputs(): number {
    return this.#inputs;
  }
  /** Digest of all results up to and including a call. */
  digest(call: number): string {
    return this.#digests[call] ?? "";
  }
  /** A description of a call, for people. */
  title(call: number): string {
    return this.#titles[call] ?? "";
  }
  /** The frames of the calls from `from` up to but excluding `to`. */
  frames(from: number, to: number): Uint8Array {
    return this.#sent.subarray(this.#ends[from - 1] ?? 0, this.#ends[to - 1] ?? 0);
  }

  /** Records a request. It counts as a call once it has ended. */
  request(kind: number, node: number, words: readonly number[], bytes: Uint8Array): void {
    this.#add(kind, node, words, bytes);
  }
  /** Records the response to an effect of the current request. */
  respond(node: number, response: number, bytes = NO_BYTES): void {
    this.#add(FrameKind.RESPONSE, node, [response, 0], bytes);
  }
  /** Completes the current request with the frames that came back. */
  end(title: string, came: FrameBuffer, isInput: boolean): void {
    if (isInput) this.#inputs++;
    this.#digest.words(came.words, 0, came.words.length);
    this.#ends.push(this.#length);
    this.#digests.push(this.#digest.hex());
    this.#titles.push(title);
  }
  /** Removes the current request, which did not end, from the tape. */
  cut(): void {
    this.#length = this.#ends.at(-1) ?? 0;
  }

  #add(kind: number, node: number, words: readonly number[], bytes: Uint8Array): void {
    this.#frame.clear();
    this.#frame.add(kind, node, words, bytes);
    const { frames } = this.#frame;
    if (this.#length + frames.length > this.#sent.length) {
      const bigger = region(2 * (this.#length + frames.length)).bytes;
      bigger.set(this.#sent.subarray(0, this.#length));
      this.#sent = bigger;
    }
    this.#sent.set(frames, this.#length);
    this.#length += frames.length;
  }
}
