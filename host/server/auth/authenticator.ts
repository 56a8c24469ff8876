/** Finds out who a caller is, by what they show: a password, a token, or a certificate. */

import type { Rules } from "../../kv/auth/auth-store.js";
import type { Identity } from "../../kv/auth/authorize.js";
import { StoreError } from "../../kv/errors.js";
import type { Caller } from "../net/caller.js";
import { LoginThrottle } from "./login-throttle.js";
import { Passwords } from "./passwords.js";
import { TokenCache } from "./token-cache.js";

interface Login {
  readonly name: string;
  readonly password: string;
}

export class Authenticator {
  readonly #attempts: LoginThrottle;
  readonly #bearers = new TokenCache();
  readonly #passwords: Passwords;
  /** Passwords that are being checked: many requests may bring the same one at a time. */
  readonly #checks = new Map<string, Promise<Identity>>();

  constructor(passwords = new Passwords(), attempts = new LoginThrottle()) {
    this.#attempts = attempts;
    this.#passwords = passwords;
  }

  /** At once, except for a password that is seen for the first time. Whoever shows something is judged by that alone. */
  identify({ address, authorization, certified }: Caller, rules: Rules): Identity | Promise<Identity> {
    if (authorization !== undefined) {
      const [, scheme = "", rest = ""] = /^(Basic|Bearer) +(.*)$/i.exec(authorization) ?? [];
      if (scheme.toLowerCase() !== "basic") return this.#bearers.of(rules, rest === "" ? authorization : rest);
      const [name = "", ...password] = Buffer.from(rest, "base64").toString().split(":");
      return this.logIn({ name, password: password.join(":") }, address, rules);
    }
    return certified ?? stranger("ErrUserEmpty", "this cluster has users: say who you are");
  }

  logIn(login: Login, address: string | undefined, rules: Rules): Identity | Promise<Identity> {
    const { name, password } = login;
    const user = rules.users.get(name);
    if (user !== undefined && this.#passwords.isKnown(password, user.password)) {
      return { kind: "user", name, since: user.since };
    }
    const key = JSON.stringify([address, name, password, user?.since]);
    const running = this.#checks.get(key) ?? this.#check(login, address, rules).finally(() => this.#checks.delete(key));
    this.#checks.set(key, running);
    return running;
  }

  async #check({ name, password }: Login, address: string | undefined, { users }: Rules): Promise<Identity> {
    const user = users.get(name);
    const hash = user?.password ?? "";
    const attempt = this.#attempts.of(address, [name, password, hash]);
    try {
      // A name that does not exist takes as long as one that does.
      const fits = !attempt.isKnownWrong && (await this.#passwords.fits(password, hash, attempt));
      if (!fits || user === undefined) return stranger("ErrAuthFailed", "the name or the password is wrong");
      return { kind: "user", name, since: user.since };
    } catch (error) {
      if (error instanceof StoreError) return { kind: "stranger", problem: error };
      throw error;
    }
  }
}

function stranger(code: "ErrUserEmpty" | "ErrAuthFailed", message: string): Identity {
  return { kind: "stranger", problem: new StoreError(code, message) };
}
