/** The authenticator, which turns a caller's password, token or certificate into an identity. */

import type { AuthStore, User } from "../../kv/auth/auth-store.js";
import type { Identity } from "../../kv/auth/authorize.js";
import { StoreError } from "../../kv/errors.js";
import type { Caller } from "../../port/net/caller.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../../port/runtime.js";
import { LoginThrottle } from "./login-throttle.js";
import { Passwords } from "./passwords.js";
import { TokenCache } from "./token-cache.js";
import { tokenOf } from "./tokens.js";

interface Login {
  readonly name: string;
  readonly password: string;
}

export class Authenticator {
  readonly #throttle: LoginThrottle;
  readonly #tokens: TokenCache;

  constructor(
    private readonly passwords = new Passwords(),
    private readonly runtime: Pick<ServerRuntime, "now" | "timeOfDay"> = SYSTEM_RUNTIME,
  ) {
    this.#throttle = new LoginThrottle(() => runtime.now());
    this.#tokens = new TokenCache(runtime);
  }

  /**
   * Identifies a caller, synchronously except for the first password from an address. A password or a token takes
   * precedence over a certificate.
   */
  identify(caller: Caller, authStore: AuthStore): Identity | Promise<Identity> {
    const { authorization, certified } = caller;
    if (authorization !== undefined) {
      const [, scheme = "", rest = ""] = /^(Basic|Bearer) +(.*)$/i.exec(authorization) ?? [];
      if (scheme.toLowerCase() !== "basic")
        return this.#tokens.of(authStore, rest === "" ? authorization : rest, caller);
      const [name = "", ...password] = Buffer.from(rest, "base64").toString().split(":");
      return this.logIn({ name, password: password.join(":") }, caller, authStore);
    }
    return certified ?? unauthenticated("ErrUserEmpty", "this cluster has users: say who you are");
  }

  logIn(login: Login, caller: Caller, authStore: AuthStore): Identity | Promise<Identity> {
    const { name, password } = login;
    const user = authStore.users.get(name);
    if (user !== undefined && this.#throttle.admits(caller, [name, password, user.password])) {
      return { kind: "user", name, since: user.since };
    }
    return this.#check(login, caller, authStore);
  }

  issueToken(authStore: AuthStore, user: User): string {
    return tokenOf(authStore, user, Math.floor(this.runtime.timeOfDay() / 1000));
  }

  async #check({ name, password }: Login, caller: Caller, { users }: AuthStore): Promise<Identity> {
    const user = users.get(name);
    const hash = user?.password ?? "";
    const attempt = this.#throttle.of(caller, [name, password, hash]);
    try {
      // A name that does not exist takes as long as one that does.
      const fits = !attempt.isKnownWrong && (await this.passwords.fits(password, hash, attempt));
      if (!fits || user === undefined) return unauthenticated("ErrAuthFailed", "the name or the password is wrong");
      attempt.succeed();
      return { kind: "user", name, since: user.since };
    } catch (error) {
      if (error instanceof StoreError) return { kind: "stranger", problem: error };
      throw error;
    }
  }
}

function unauthenticated(code: "ErrUserEmpty" | "ErrAuthFailed", message: string): Identity {
  return { kind: "stranger", problem: new StoreError(code, message) };
}
