/** The two kinds of cluster: servers alone, over TCP, and a cluster with boards, over UDP. All that differs between them is here. */

import { SilentBoardError } from "../../boards/rpc-outcome.js";
import type { Capacity } from "../../core/plan.js";
import { HttpError } from "../../http/http-error.js";
import { jsonResponse } from "../../http/response.js";
import { ChangePendingError, RaftError } from "../../node/errors.js";
import { planChange } from "../../node/membership/change-plan.js";
import { membersBody } from "../../port/cluster/admin-members.js";
import type { RemoteLeader } from "../../port/cluster/administration.js";
import type { AdministeredNode } from "../../port/cluster/served-node.js";
import { expectParameters, memberId } from "../../port/net/http/request-target.js";
import type { Handler, Route } from "../../port/net/http/route.js";
import type { ServerRuntime } from "../../port/runtime.js";
import { NO_SESSIONS, SESSION_LIMITS, type SessionLimits } from "../../session/limits.js";
import type { DatagramOptions } from "../environment/environment.js";
import { type BoardBody, type BoardPlan, Boards, type BoardsOptions } from "./boards.js";

/** The features that boards lack. "revisions" includes all that builds on them: cluster versions, users, watches and leases. */
export type Feature = "revisions" | "later conditions" | "idempotency keys";

/** The status of a member, or why there is none. */
export type MemberStatus =
  | { readonly status: BoardBody; readonly problem: null }
  | { readonly status: null; readonly problem: string };

export interface ClusterKindParts extends Omit<BoardsOptions, "rpc"> {
  /** The client for requests to boards. Undefined in a cluster of servers. */
  readonly rpc: BoardsOptions["rpc"] | undefined;
}

export interface ClusterKind {
  readonly transport: "tcp" | "udp";
  /** The settings of the UDP transport. Undefined in a cluster of servers, which uses TCP. */
  readonly datagrams: DatagramOptions | undefined;
  /** The parts of the core's memory plan that this kind of cluster prescribes. */
  readonly capacity: Partial<Capacity>;
  readonly sessions: SessionLimits;
  /** The maximum size of the store in bytes, which the smallest member can hold; undefined for no limit. */
  readonly storeBytes: number | undefined;
  /** The routes that only this kind has. */
  readonly routes: readonly Route[];
  /** @returns why the cluster lacks a feature; undefined if it has it */
  checkFeature(feature: Feature): string | undefined;
  /** Call this once the node exists, before any method that needs it. */
  start(parts: ClusterKindParts): void;
  /** Wraps `act`, which sends a request to a leading board. Undefined in a cluster without boards. */
  viaBoard<Result>(
    act: (boards: Boards, remaining: number) => Promise<Result>,
  ): ((remaining: number) => Promise<Result>) | undefined;
  /** The way to a leading board, for the administration. Undefined in a cluster without boards. */
  remoteLeader(node: AdministeredNode): RemoteLeader | undefined;
  /** The status of a member without an HTTP address. Never rejects. */
  statusOf(id: number, timeout: number): Promise<MemberStatus>;
  leaderChanged(): void;
  stop(): void;
}

/** @param boards undefined for a cluster of servers */
export function clusterKindOf(boards: BoardPlan | undefined, runtime: ServerRuntime): ClusterKind {
  return boards === undefined ? SERVER_CLUSTER : new BoardCluster(boards, runtime);
}

export const SERVER_CLUSTER: ClusterKind = {
  transport: "tcp",
  datagrams: undefined,
  capacity: {},
  sessions: SESSION_LIMITS,
  storeBytes: undefined,
  routes: [],
  checkFeature: () => undefined,
  start: () => undefined,
  viaBoard: () => undefined,
  remoteLeader: () => undefined,
  statusOf: async () => ({ status: null, problem: "its HTTP address is not known" }),
  leaderChanged: () => undefined,
  stop: () => undefined,
};

const BOARD_PREFIX = "/v1/boards/";
const BOARDS_LACK: Readonly<Record<Feature, string>> = {
  revisions:
    "this cluster is made for boards (--transport udp), whose store has no revisions, ranges, watches or leases: " +
    "use /v1/kv and /v1/txn, or a cluster of servers",
  "later conditions": "the boards of this cluster do not know this condition: name one entity tag, or If-None-Match: *",
  // Boards would have to store the responses, and have no room for them.
  "idempotency keys": "the boards of this cluster keep no idempotency keys: send the write without Idempotency-Key",
};

class BoardCluster implements ClusterKind {
  readonly transport = "udp";
  readonly datagrams: DatagramOptions;
  readonly capacity: Capacity;
  readonly sessions = NO_SESSIONS;
  readonly storeBytes: number;
  readonly routes: readonly Route[];
  #started: Boards | undefined;

  constructor(
    { capacity, keyFile, storeBytes, unsealedToo }: BoardPlan,
    private readonly runtime: ServerRuntime,
  ) {
    this.datagrams = { maxMessageBytes: capacity.maxMessage, keyFile, unsealedToo };
    this.capacity = capacity;
    this.storeBytes = storeBytes;
    this.routes = [{ name: "board", path: BOARD_PREFIX, access: "users", methods: { GET: this.#getStatus } }];
  }

  checkFeature(feature: Feature): string {
    return BOARDS_LACK[feature];
  }

  start({ rpc, ...parts }: ClusterKindParts): void {
    if (rpc === undefined) throw new TypeError("a cluster with boards needs a network with datagrams");
    this.#started = new Boards({ ...parts, rpc, runtime: this.runtime });
  }

  viaBoard<Result>(act: (boards: Boards, remaining: number) => Promise<Result>) {
    return (remaining: number) => act(this.#boards, remaining);
  }

  remoteLeader(node: AdministeredNode): RemoteLeader {
    return {
      members: () => node.read("index").then(() => membersBody(node)),
      reconfigure: async (target, { base, timeout }) => {
        const { index, ...present } = node.configuration();
        if (index !== base) throw new ChangePendingError("superseded");
        await this.#boards.reconfigure(planChange(present, target, "auto"), index, timeout);
        return node.configuration().index;
      },
      transfer: (to, timeout) => this.#boards.transfer(to, timeout),
    };
  }

  async statusOf(id: number, timeout: number): Promise<MemberStatus> {
    try {
      return { status: await this.#boards.status(id, timeout), problem: null };
    } catch {
      return { status: null, problem: "it does not answer" };
    }
  }

  leaderChanged(): void {
    this.#boards.leaderChanged();
  }

  stop(): void {
    this.#started?.close();
  }

  get #boards(): Boards {
    if (this.#started === undefined) throw new Error("the cluster kind has not been started");
    return this.#started;
  }

  readonly #getStatus: Handler = async ({ deadline, target }) => {
    expectParameters(target.query, []);
    const id = memberId(target.path.slice(BOARD_PREFIX.length));
    try {
      return jsonResponse(200, await this.#boards.status(id, deadline - this.runtime.now()));
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      const message = error instanceof SilentBoardError ? `node ${id} answers no request over UDP` : error.message;
      throw new HttpError(504, "unreachable board", message, true);
    }
  };
}
