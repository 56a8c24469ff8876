/** A bounded set of keyed digests. It recognizes recent passwords without storing them; the key exists only in this process. */

import { createHmac, randomBytes } from "node:crypto";

const KEY_BYTES = 32;

export class Digests {
  readonly #digests = new Set<string>();
  readonly #key = randomBytes(KEY_BYTES);

  /** @param most how many are remembered */
  constructor(private readonly most: number) {}

  has(text: string): boolean {
    return this.#digests.has(this.#digestOf(text));
  }

  add(text: string): void {
    const [oldest] = this.#digests;
    if (this.#digests.size >= this.most && oldest !== undefined) this.#digests.delete(oldest);
    this.#digests.add(this.#digestOf(text));
  }

  #digestOf(text: string): string {
    return createHmac("sha256", this.#key).update(text).digest("base64");
  }
}
