/**
 * Members without HTTP: boards, which are reached over UDP (rpc-format.ts). If a board leads, a node that serves clients
 * sends it the requests that it would forward to another leader, and finds the outcome in its own log.
 */

import * as v from "#included/valibot";
import { reasonOf } from "../../base/fs-errors.js";
import { isInstance } from "../../base/realms.js";
import { sleep } from "../../base/runtime.js";
import { LeaderService } from "../../boards/leader-service.js";
import { type StatusLine, statusLineSchema } from "../../boards/operations.js";
import { responseOf, SilentBoardError } from "../../boards/rpc-outcome.js";
import { MEMBERS_PATH } from "../../client/admin-body.js";
import { MemberRole } from "../../core/abi.js";
import { encodeConfiguration, type MemberInfo } from "../../core/configuration.js";
import type { Capacity } from "../../core/plan.js";
import type { KvCommand } from "../../kv/command.js";
import type { KvResult } from "../../kv/machine.js";
import type { KvStoreResult } from "../../kv/store.js";
import {
  BadConfigurationError,
  NotLeaderError,
  OutcomeUnknownError,
  StoppedError,
  TransferFailedError,
} from "../../node/errors.js";
import { type ChangePlan, rolesOf } from "../../node/membership/change-plan.js";
import type { RaftNode } from "../../node/raft-node.js";
import { ClusterError, outcomeUnknown } from "../../port/cluster/cluster-error.js";
import { type ServerRuntime, SYSTEM_RUNTIME } from "../../port/runtime.js";
import { formatCluster } from "../../transport/tcp/hello.js";
import type { RequestOptions, RpcClient } from "../../transport/udp/rpc-client.js";
import { RpcKind, type RpcResponse } from "../../transport/udp/rpc-format.js";

/** The time limit, in ms, for the status check before a board gets a request, so that a dead board fails fast. */
const GREETING_MS = 600;
const REMOVED_HINT = `GET ${MEMBERS_PATH} of another node tells, or a board's console`;
/** The interval between checks of this node's log, in ms. */
const POLL_MS = 10;
/** The responses of the firmware's store to a command that is in the log (firmware/kv/kv.h). */
const Applied = { APPLIED: 0, REJECTED: 1, UNEQUAL: 2, OVER_LIMIT: 3, ABSENT: 4, UNKEPT: 5 } as const;
/** The index in the response for a command that the board did not put into the log. */
const NOT_PROPOSED = 0;
const HOLDS_LESS =
  "the boards hold less than this server says with --store-bytes, and refuse what it writes: start it with as much as they hold";
const IS_APPLIED: ReadonlySet<number> = new Set([Applied.APPLIED, Applied.UNEQUAL, Applied.ABSENT]);
const CHANGED_NOTHING: ReadonlySet<number> = new Set([Applied.REJECTED, Applied.UNKEPT]);

/** The response to `GET /v1/boards/<id>`. */
export interface BoardBody {
  readonly cluster: string;
  readonly id: number;
  readonly role: string;
  readonly term: number;
  /** 0 if not known. */
  readonly leader: number;
  readonly commit: number;
  readonly applied: number;
  readonly lastIndex: number;
  readonly snapshotIndex: number;
  /** Number of keys in its store. */
  readonly keys: number;
  /** Hex sha256 of its store's snapshot. */
  readonly digest: string;
  /** Hex sha256 of its core. */
  readonly core: string;
}

/** The settings that differ for a node in a cluster with boards. */
export interface BoardPlan {
  readonly capacity: Capacity;
  /** The maximum size of the store, in bytes. */
  readonly storeBytes: number;
  /** The file with the key that encrypts datagrams. */
  readonly keyFile: string | undefined;
  /** Whether this node also talks, unencrypted, to members that do not have the key. */
  readonly unsealedToo: boolean;
}

type ForwardingNode = Pick<
  RaftNode<KvResult>,
  "addMember" | "members" | "roles" | "propose" | "configuration" | "maxCommandBytes" | "status"
>;

export interface BoardsOptions {
  readonly node: ForwardingNode;
  readonly cluster: bigint;
  readonly runtime?: ServerRuntime;
  readonly rpc: Pick<RpcClient, "request" | "onRequest" | "send" | "leaderChanged" | "close">;
}

export class Boards {
  readonly #options: BoardsOptions;
  readonly #runtime: ServerRuntime;
  /** The latest leader, with its term, that is a board and has responded to a status check. */
  #greeted = { leader: 0, term: 0 };

  constructor(options: BoardsOptions) {
    this.#options = options;
    this.#runtime = options.runtime ?? SYSTEM_RUNTIME;
    const { rpc, node } = options;
    const propose = async (command: Uint8Array) => boardResultOf(await node.propose(command));
    const service = new LeaderService({ node, propose, send: (to, message) => rpc.send(to, message) });
    rpc.onRequest((request) => service.serve(request));
  }

  /**
   * Lets the leading board propose a command; resolves with its outcome there.
   * @throws {RaftError | Error} if it did not
   */
  async propose(command: Uint8Array, decoded: KvCommand, timeout: number): Promise<KvStoreResult> {
    const { code: result, index } = await this.#request({ kind: RpcKind.PROPOSE, payload: command, timeout });
    if (result === Applied.OVER_LIMIT && index === NOT_PROPOSED) throw new ClusterError("full", HOLDS_LESS);
    if (result === Applied.OVER_LIMIT) return { kind: "full", index };
    const reason = `the board answers ${result} to the command`;
    if (CHANGED_NOTHING.has(result)) return { kind: "rejected", index, reason };
    if (!IS_APPLIED.has(result)) throw new OutcomeUnknownError(`${reason}, which is not known here`);
    switch (decoded.kind) {
      case "put":
        return { kind: "put", index };
      case "delete":
        return { kind: "delete", index, existed: result !== Applied.ABSENT };
      case "txn":
        return { kind: "txn", index, succeeded: result !== Applied.UNEQUAL };
      case "get":
        throw new TypeError("a read is not proposed to a board");
    }
  }

  /**
   * Lets the leading board change the members from the configuration at `base`. Resolves when this node knows that
   * the change, or a later one, is committed.
   * @throws {RaftError}, and {ClusterError} if this node cannot know the outcome
   */
  async reconfigure({ flags, members }: ChangePlan, base: number, timeout: number): Promise<void> {
    const begun = this.#runtime.now();
    const bytes = encodeConfigurationOf(members, flags);
    const payload = new Uint8Array(8 + bytes.length);
    new DataView(payload.buffer).setBigUint64(0, BigInt(base), true);
    payload.set(bytes, 8);
    const { index } = await this.#request({ kind: RpcKind.RECONFIGURE, payload, timeout });
    const { node } = this.#options;
    if (!members.some((member) => member.id === node.status.id && stays(member))) {
      // Reported at once: this node will not learn more later.
      throw outcomeUnknown("this node is removed by the change, and hears no more of it", REMOVED_HINT);
    }
    const isDone = () => {
      const present = node.configuration();
      return present.index >= index && !present.pending && !present.joint;
    };
    if (await until(this.#runtime, isDone, timeout - (this.#runtime.now() - begun))) return;
    throw new OutcomeUnknownError("the change of membership is not committed yet: it may or may not become so");
  }

  /** Lets the leading board transfer its leadership; resolves when this node knows another leader. */
  async transfer(to: number, timeout: number): Promise<{ readonly leader: number; readonly term: number }> {
    const begun = this.#runtime.now();
    const { node } = this.#options;
    const before = { ...node.status };
    const payload = new Uint8Array(4);
    new DataView(payload.buffer).setUint32(0, to, true);
    await this.#request({ kind: RpcKind.TRANSFER, payload, timeout });
    const isDone = () => node.status.term > before.term && node.status.leader !== 0;
    if (!(await until(this.#runtime, isDone, timeout - (this.#runtime.now() - begun)))) {
      throw new TransferFailedError(
        `leadership was not handed over: node ${before.leader} still leads, as far as is known`,
      );
    }
    const { leader, term } = node.status;
    return { leader, term };
  }

  /**
   * The status of a board.
   * @throws {SilentBoardError | StoppedError}
   */
  async status(id: number, timeout: number): Promise<BoardBody> {
    const { rpc, cluster } = this.#options;
    const outcome = await rpc.request({
      to: id,
      kind: RpcKind.STATUS,
      term: 0,
      timeout: Math.min(timeout, GREETING_MS),
    });
    if (outcome.kind !== "responded") throw new SilentBoardError(id);
    const {
      last: lastIndex,
      snapshot: snapshotIndex,
      ...rest
    } = readLine(id, new TextDecoder().decode(outcome.response.payload));
    return { cluster: formatCluster(cluster), ...rest, lastIndex, snapshotIndex };
  }

  /** Call this when the node follows another leader. */
  leaderChanged(): void {
    const { rpc, node } = this.#options;
    if (node.status.leader !== 0) rpc.leaderChanged(node.status.term);
  }

  close(): void {
    this.#options.rpc.close();
  }

  /** Sends a request to the leader; resolves with the response if it was carried out. */
  async #request(options: Pick<RequestOptions, "kind" | "payload" | "timeout">): Promise<RpcResponse> {
    const { rpc, node } = this.#options;
    const { leader, term } = node.status;
    if (leader === 0 || leader === node.status.id) throw new NotLeaderError(leader);
    const begun = this.#runtime.now();
    if (this.#greeted.leader !== leader || this.#greeted.term !== term) {
      await this.status(leader, options.timeout);
      this.#greeted = { leader, term };
    }
    const timeout = Math.max(1, options.timeout - (this.#runtime.now() - begun));
    const outcome = await rpc.request({ ...options, to: leader, term, timeout });
    return responseOf(outcome, {
      to: leader,
      bytes: options.payload?.length ?? 0,
      maxBytes: this.#options.node.maxCommandBytes,
    });
  }
}

/** The code and the index that a board's store would have for a command that a board has forwarded. */
function boardResultOf(result: KvResult): { code: number; index: number } {
  if (!("index" in result)) return { code: Applied.UNKEPT, index: NOT_PROPOSED };
  const { index } = result;
  if (result.kind === "full") return { code: Applied.OVER_LIMIT, index };
  if (result.kind === "delete") return { code: result.existed ? Applied.APPLIED : Applied.ABSENT, index };
  if (result.kind === "txn") return { code: result.succeeded ? Applied.APPLIED : Applied.UNEQUAL, index };
  return { code: result.kind === "put" || result.kind === "get" ? Applied.APPLIED : Applied.REJECTED, index };
}

/** Whether a member remains after the change, and not only until the joint configuration ends. */
function stays(member: MemberInfo): boolean {
  return (rolesOf(member) & (MemberRole.VOTER | MemberRole.LEARNER)) !== 0;
}

/**
 * Reads a board's status line.
 * @throws {StoppedError} if it has another format
 */
function readLine(id: number, text: string): StatusLine {
  try {
    return v.parse(statusLineSchema, JSON.parse(text));
  } catch (error) {
    const reason = reasonOf(error);
    throw new StoppedError(
      `what node ${id}, a board, says of itself cannot be read (${reason}): run the same release on all`,
    );
  }
}

function encodeConfigurationOf(members: readonly MemberInfo[], flags: number): Uint8Array {
  try {
    return encodeConfiguration(members, flags);
  } catch (error) {
    if (!isInstance(error, RangeError)) throw error;
    throw new BadConfigurationError(error.message);
  }
}

/** Whether the condition is met within `timeout` ms. */
async function until(runtime: ServerRuntime, holds: () => boolean, timeout: number): Promise<boolean> {
  const deadline = runtime.now() + timeout;
  while (!holds()) {
    if (runtime.now() >= deadline) return false;
    await sleep(runtime, POLL_MS);
  }
  return true;
}
