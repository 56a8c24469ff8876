/**
 * Writes in the command format (kv/command.ts), which boards understand too, and which can carry an idempotency key.
 * The client's request is forwarded as it is. The leader authorizes and encodes it, so a witness and a leader of any release can take part.
 */

import { isInstance } from "../../../base/realms.js";
import type { RequiredPermission } from "../../../kv/auth/authorize.js";
import { encodeCommand, encodeLimited, isLater, type KvCommand } from "../../../kv/command.js";
import { StoreError } from "../../../kv/errors.js";
import { guarded } from "../../../kv/guard.js";
import type { KvMachine, KvResult } from "../../../kv/machine.js";
import { NotLeaderError } from "../../../node/errors.js";
import { commandTooLarge, KEYED_HINT, outcomeUnknown, WRITE_HINT } from "../../../port/cluster/cluster-error.js";
import type { ForwardedRequest } from "../../../port/cluster/forwarding.js";
import type { LeaderRouter, Origin, Outcome } from "../../../port/cluster/leader-router.js";
import { keepsState, type ServedNode } from "../../../port/cluster/served-node.js";
import { encodeEnvelope } from "../../../session/envelope.js";
import type { Permit } from "../../auth/access-control.js";
import type { ClusterKind, Feature } from "../../cluster/cluster-kind.js";
import type { Write, WritePath } from "./write-path.js";

const CONDITION_HINT = "name one entity tag, or If-None-Match: *";
const MEMBERS_LACK_CONDITION = `not all members understand this condition yet: upgrade those that lag, or ${CONDITION_HINT}`;
/** An entry without effect. Unlike a read, it also waits for the earlier entries that are not committed yet. */
const BARRIER = encodeCommand({ kind: "get", key: "-" });

export interface CommandWriterOptions {
  readonly node: ServedNode<KvResult>;
  readonly machine: Pick<KvMachine, "hasIdempotencyKey">;
  readonly router: LeaderRouter;
  readonly kind: ClusterKind;
  readonly writePath: WritePath;
}

export class CommandWriter {
  constructor(private readonly options: CommandWriterOptions) {}

  /**
   * @param request the client's request for this write, to forward to another node
   * @throws {StoreError | ClusterError | KvCommandError} the last if the command breaks a limit of its format
   */
  write(command: KvCommand, request: ForwardedRequest, origin: Origin): Promise<Outcome<KvResult>> {
    const { node } = this.options;
    const needsVersion = isLater(command);
    if (needsVersion) this.#expect("later conditions");
    const write: Write<Outcome<KvResult>> = {
      // A witness does not know the version: the leader decides.
      version: needsVersion && keepsState(node) ? 1 : 0,
      versionHint: MEMBERS_LACK_CONDITION,
      // With an idempotency key, the write may be a repeat, which needs no space. Only the leader can tell.
      grows: grows(command) && request.idempotencyKey === undefined,
      // The router repeats a write that has an idempotency key.
      isIdempotent: false,
      permissions: () => permissionsOf(command),
      attempt: (authorize) => this.#attempt(command, request, origin, authorize),
    };
    return this.options.writePath.submit(write, {
      caller: origin.caller,
      deadline: origin.deadline,
      signal: undefined,
    });
  }

  /**
   * The length of a command's entry.
   * @throws like {@link write}
   */
  lengthOf(command: KvCommand, idempotencyKey: string | undefined): number {
    return this.#lengthWith(this.#encode(command), idempotencyKey);
  }

  async #attempt(
    command: KvCommand,
    request: ForwardedRequest,
    origin: Origin,
    authorize: () => Permit | Promise<Permit>,
  ): Promise<Outcome<KvResult>> {
    const { router, kind, node } = this.options;
    const { idempotencyKey: key } = request;
    const bytes = this.#encode(command);
    const length = this.#lengthWith(bytes, key);
    if (length > node.maxCommandBytes) throw commandTooLarge(`the command, of ${length} bytes,`, node.maxCommandBytes);
    const hint = key === undefined ? WRITE_HINT : KEYED_HINT;
    let denial: StoreError | undefined;
    const outcome = await router.run<KvResult | undefined>({
      act: async () => {
        try {
          const permit = authorize();
          const { revision } = isInstance(permit, Promise) ? await permit : permit;
          const full = key !== undefined && grows(command) ? this.options.writePath.checkSpace() : undefined;
          if (key !== undefined && full !== undefined && !(await this.#isRepeat(key))) throw full;
          const entry = key === undefined ? bytes : keyed(bytes, key, this.options.writePath.stamp());
          return node.propose(guarded(entry, revision));
        } catch (error) {
          if (!(error instanceof StoreError)) throw error;
          // A leader that steps down before it has caught up cannot tell who may write. The next one decides.
          if (!node.isLeader) throw new NotLeaderError(node.status.leader);
          denial = error;
          return undefined;
        }
      },
      ask: kind.viaBoard((boards, remaining) => boards.propose(bytes, command, remaining)),
      isDoneHere: () => false,
      effect: key === undefined ? "again" : "once",
      hint,
      request,
      origin,
    });
    if (outcome.kind === "forwarded") return outcome;
    const { result, uncertain } = outcome;
    if (result !== undefined && result.kind !== "outdated") return { kind: "applied", result, uncertain };
    const error =
      denial ?? new StoreError("ErrAuthOldRevision", "the users or their permissions have changed meanwhile");
    throw uncertain ? outcomeUnknown(`an earlier attempt was not answered, and now ${error.message}`, hint) : error;
  }

  /** Whether a write with this idempotency key was applied. Call it on the leader. */
  async #isRepeat(key: string): Promise<boolean> {
    const { machine, node } = this.options;
    if (!machine.hasIdempotencyKey(key)) await node.propose(BARRIER);
    return machine.hasIdempotencyKey(key);
  }

  #expect(feature: Feature): void {
    const problem = this.options.kind.checkFeature(feature);
    if (problem !== undefined) throw new StoreError("ErrNotCapable", problem);
  }

  #encode(command: KvCommand): Uint8Array {
    const { storeBytes } = this.options.kind;
    return storeBytes === undefined ? encodeCommand(command) : encodeLimited(command, storeBytes);
  }

  #lengthWith(bytes: Uint8Array, key: string | undefined): number {
    if (key === undefined) return bytes.length;
    this.#expect("idempotency keys");
    return keyed(bytes.subarray(0, 1), key, 0).length - 1 + bytes.length;
  }
}

/** Wraps a command in an envelope with its idempotency key, so that it is applied once. */
function keyed(command: Uint8Array, key: string, time: number): Uint8Array {
  return encodeEnvelope({ kind: "keyed", time, key, command });
}

function permissionsOf(command: KvCommand): RequiredPermission[] {
  if (command.kind === "txn") {
    const compared = command.compare.map(({ key }): RequiredPermission => ({ kind: "read", key: Buffer.from(key) }));
    return [...compared, ...command.then.flatMap(permissionsOf)];
  }
  return [{ kind: command.kind === "get" ? "read" : "write", key: Buffer.from(command.key) }];
}

function grows(command: KvCommand): boolean {
  return command.kind === "put" || (command.kind === "txn" && command.then.some(({ kind }) => kind === "put"));
}
