/** The service for users, roles and logins: see {@link UserService}. */

import { type AuthChange, type AuthStore, userOf } from "../../kv/auth/auth-store.js";
import { StoreError } from "../../kv/errors.js";
import type { StoreRequest } from "../../kv/request.js";
import type { Header } from "../../kv/types.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../../port/runtime.js";
import type { AccessControl, CallOptions, UserOrder, UserService } from "./access-control.js";
import type { Authenticator } from "./authenticator.js";
import type { Passwords } from "./passwords.js";
import { ROOT_ROLE } from "./required-permissions.js";

const SECRET_BYTES = 32;
/** Longest name of a user or a role, and longest password, in characters. */
const MAX_NAME_LENGTH = 256;
const MAX_PASSWORD_LENGTH = 1024;

export interface UsersOptions {
  readonly access: AccessControl;
  readonly authenticator: Authenticator;
  readonly passwords: Passwords;
  readonly present: () => AuthStore;
  /** Resolves when this node's auth store has every change that was acknowledged before the call. */
  readonly refresh: (options: CallOptions) => Promise<unknown>;
  /** Proposes a request, and resolves when it is applied. */
  readonly submit: (request: StoreRequest, options: CallOptions) => Promise<unknown>;
  readonly header: () => Header;
  readonly runtime?: Pick<ServerRuntime, "randomBytes"> | undefined;
}

export class Users implements UserService {
  constructor(private readonly options: UsersOptions) {}

  async change(order: UserOrder, options: CallOptions = {}): Promise<{ readonly header: Header }> {
    const { access, header, submit } = this.options;
    checkOrder(order);
    // Nobody else has this node do the work of hashing a password.
    await access.allow(() => [ROOT_ROLE], options);
    const change = await this.#settled(order);
    // A password may take long on a busy machine. The time for the change itself begins after that.
    await submit({ kind: "rules", change }, { ...options, deadline: undefined });
    return { header: header() };
  }

  async authStore(
    required: Parameters<UserService["authStore"]>[0],
    options: CallOptions = {},
  ): Promise<{ readonly header: Header; readonly authStore: AuthStore }> {
    const { access, header, present, refresh } = this.options;
    await refresh(options);
    await access.allow(() => [required], options);
    return { header: header(), authStore: present() };
  }

  async logIn(
    name: string,
    password: string,
    options: CallOptions = {},
  ): Promise<{ readonly header: Header; readonly token: string }> {
    const { header, authenticator, present, refresh } = this.options;
    await refresh(options);
    const authStore = present();
    if (!authStore.isEnabled)
      throw new StoreError("ErrAuthNotEnabled", "nobody has to log in: this cluster has no users");
    const identity = await authenticator.logIn({ name, password }, options.caller ?? {}, authStore);
    if (identity.kind === "stranger") throw identity.problem;
    return { header: header(), token: authenticator.issueToken(authStore, userOf(authStore, name)) };
  }

  /** Prepares a change for the log: hashes passwords and draws secrets, so that applying it is deterministic. */
  async #settled(order: UserOrder): Promise<AuthChange> {
    const { runtime = SYSTEM_RUNTIME } = this.options;
    if (order.kind === "enable") return { kind: "enable", secret: runtime.randomBytes(SECRET_BYTES) };
    if (!("password" in order)) return order;
    const { kind, password, user } = order;
    return { kind, user, password: password === undefined ? "" : await this.options.passwords.hash(password) };
  }
}

/** @throws {StoreError} for a change that could be stored, but would never work */
function checkOrder(order: UserOrder): void {
  const names = ["user" in order ? order.user : "", "role" in order ? order.role : ""];
  if (names.some((name) => name.length > MAX_NAME_LENGTH)) {
    throw new StoreError("ErrInvalidAuthMgmt", `a name has more than ${MAX_NAME_LENGTH} characters`);
  }
  const password = "password" in order ? order.password : undefined;
  if (password === "") throw new StoreError("ErrInvalidAuthMgmt", "the password is empty: anyone would guess it");
  if (password !== undefined && password.length > MAX_PASSWORD_LENGTH) {
    throw new StoreError("ErrInvalidAuthMgmt", `the password has more than ${MAX_PASSWORD_LENGTH} characters`);
  }
}
