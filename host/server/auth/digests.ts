/** Keyed digests, which identify recent passwords without storing them. The key exists only in this process. */

import { createHmac, randomBytes } from "node:crypto";

const KEY_BYTES = 32;

/** A bounded set: the oldest digest makes room for a new one. */
export class Digests {
  readonly #digests = new Set<string>();
  readonly #key = randomBytes(KEY_BYTES);

  constructor(private readonly capacity: number) {}

  has(text: string): boolean {
    return this.#digests.has(this.digestOf(text));
  }

  add(text: string): void {
    const [oldest] = this.#digests;
    if (this.#digests.size >= this.capacity && oldest !== undefined) this.#digests.delete(oldest);
    this.#digests.add(this.digestOf(text));
  }

  digestOf(text: string): string {
    return createHmac("sha256", this.#key).update(text).digest("base64");
  }
}
