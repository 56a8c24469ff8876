/**
 * The one write path. Every write of every protocol, in both command formats, passes {@link WritePath.submit}, which decides in this
 * order: the cluster version, the quota, the permission, and whether to try again. A format only says what its write needs, and how
 * one attempt reaches the log: request-writer.ts, command-writer.ts.
 */

import type { RequiredPermission } from "../../../kv/auth/authorize.js";
import { StoreError } from "../../../kv/errors.js";
import type { AccessControl, CallOptions, Permit } from "../../auth/access-control.js";
import type { CallLimits } from "../backend.js";

export interface Write<Result> {
  /** The cluster version that all members must have; 0 for any. */
  readonly version: number;
  /** The error message if a member lacks `version`, in place of the general one. */
  readonly versionHint?: string;
  /** Whether the store may take more memory afterwards. */
  readonly grows: boolean;
  /** Whether applying the write twice does no harm. If so, an unknown outcome is retried. */
  readonly isIdempotent: boolean;
  permissions(): readonly RequiredPermission[];
  /**
   * Makes one attempt.
   * @param authorize call it on the node that encodes the entry; the permit's revision guards the entry (kv/guard.ts)
   * @throws {StoreError} "ErrAuthOldRevision" if the guard was outdated when the entry was applied
   */
  attempt(authorize: () => Permit | Promise<Permit>): Promise<Result>;
}

export interface WritePathOptions {
  /** Throws or rejects with a {@link StoreError} if not all members have this version. Waits if they may in a moment. */
  readonly checkVersion: (version: number, deadline: number) => Promise<void> | undefined;
  /** Why the store may not grow; undefined if it may. */
  readonly checkSpace: (copiedBytes: number) => StoreError | undefined;
  readonly access: AccessControl;
  /** Resolves when this node has applied all that is committed. */
  readonly catchUp: (limits: CallLimits) => Promise<void>;
  readonly now: () => number;
  /** The log time for an entry that this node appends now: see {@link WritePath.stamp}. */
  readonly stamp: () => number;
}

export class WritePath {
  constructor(private readonly options: WritePathOptions) {}

  /** The log time for an entry that this node appends now. Both formats need the same clock: with two, log time could jump. */
  stamp(): number {
    return this.options.stamp();
  }

  /** Why the store may not grow; undefined if it may. */
  checkSpace(): StoreError | undefined {
    return this.options.checkSpace(0);
  }

  /**
   * Checks the quota for a write. Call it again if the write has waited for others.
   * @param copiedBytes of the values that its puts keep
   * @throws {StoreError} if the quota leaves no room for it
   */
  expectSpace({ grows }: Pick<Write<unknown>, "grows">, copiedBytes = 0): void {
    const full = grows ? this.options.checkSpace(copiedBytes) : undefined;
    if (full !== undefined) throw full;
  }

  /** @throws {StoreError} */
  async submit<Result>(write: Write<Result>, limits: CallLimits & CallOptions): Promise<Result> {
    const { access, catchUp, checkVersion, now } = this.options;
    try {
      const agreed = write.version === 0 ? undefined : checkVersion(write.version, limits.deadline);
      if (agreed !== undefined) await agreed;
    } catch (error) {
      const isTooEarly = error instanceof StoreError && error.code === "ErrNotCapable";
      throw isTooEarly ? new StoreError(error.code, write.versionHint ?? error.message) : error;
    }
    this.expectSpace(write);
    const authorize = () => access.allow(() => write.permissions(), limits);
    for (;;) {
      try {
        return await write.attempt(authorize);
      } catch (error) {
        if (!(error instanceof StoreError) || now() >= limits.deadline) throw error;
        // Under other users and roles, it is decided anew.
        if (error.code !== "ErrAuthOldRevision" && (error.definite || !write.isIdempotent)) throw error;
        await catchUp(limits);
      }
    }
  }
}
