/** Remembers for a moment whose a token is: clients send the same one with every request. */

import type { Rules } from "../../kv/auth/auth-store.js";
import type { Identity } from "../../kv/auth/authorize.js";
import { bearerOf } from "./tokens.js";

/** In ms. A token may live so much longer than it says. */
const REMEMBER_MS = 1000;
const MAX_TOKENS = 10_000;

export class TokenCache {
  readonly #known = new Map<string, Identity>();
  #secret: Uint8Array | undefined;
  #until = 0;

  /** @param now ms of a clock that never goes back */
  constructor(private readonly now = () => performance.now()) {}

  of(rules: Rules, token: string): Identity {
    const now = this.now();
    if (now >= this.#until || rules.secret !== this.#secret || this.#known.size >= MAX_TOKENS) {
      this.#known.clear();
      this.#until = now + REMEMBER_MS;
      this.#secret = rules.secret;
    }
    const known = this.#known.get(token) ?? bearerOf(rules, token);
    if (known.kind !== "stranger") this.#known.set(token, known);
    return known;
  }
}
