/** The state that all etcd services share: the store, response headers, and the limits of a call. */

import type { RequiredPermission } from "../../../../kv/auth/authorize.js";
import { StoreError } from "../../../../kv/errors.js";
import type { Header } from "../../../../kv/types.js";
import type { Asked } from "../../../../port/cluster/administration.js";
import type { CallOptions as ServiceOptions } from "../../../auth/access-control.js";
import { LOGIN, ROOT_ROLE } from "../../../auth/required-permissions.js";
import type { Call } from "../../../grpc/call.js";
import type { Draft } from "../../../protobuf/codec.js";
import type { StoreService } from "../../../service/store-service.js";
import type { ResponseHeader } from "../messages.js";

/**
 * How long a node that is cut off waits before it fails a call, in ms. Clients then try another node; without the pause
 * they would loop over all nodes when there is no leader anywhere.
 */
const CUT_OFF_PAUSE_MS = 300;

export interface ContextOptions {
  readonly store: StoreService;
  readonly cluster: bigint;
  /** The time limit of a request, in ms, however long its client would wait. */
  readonly requestTimeout: number;
  /** Whether members use TLS with their clients and each other. Default: false. */
  readonly isSecure?: boolean;
}

interface Limits extends ServiceOptions {
  readonly deadline: number;
  readonly givesUp: () => boolean;
}

export class Context {
  readonly store: StoreService;
  readonly isSecure: boolean;
  /** The scheme of the members' URLs. */
  readonly scheme: "http" | "https";
  readonly #cluster: bigint;
  readonly #requestTimeout: number;

  constructor({ cluster, isSecure = false, requestTimeout, store }: ContextOptions) {
    this.store = store;
    this.isSecure = isSecure;
    this.scheme = isSecure ? "https" : "http";
    this.#cluster = cluster;
    this.#requestTimeout = requestTimeout;
  }

  header({ member, revision, term }: Header): Draft<ResponseHeader> {
    return { clusterId: this.#cluster, memberId: member, revision, raftTerm: term };
  }

  /** The caller and the deadline. The node may be cut off at any time while a call waits. */
  limits({ caller, deadline = Number.POSITIVE_INFINITY }: Call): Limits {
    const begun = this.store.runtime.now();
    const givesUp = () => this.store.isCutOff && this.store.runtime.now() - begun >= CUT_OFF_PAUSE_MS;
    return { caller, deadline: Math.min(deadline, begun + this.#requestTimeout), givesUp };
  }

  /** @throws {StoreError} if the caller lacks the permission */
  async admit(call: Call, permission: RequiredPermission): Promise<void> {
    await this.store.access.allow(() => [permission], this.limits(call));
  }

  /** The error with which a call ends. If this node found no leader for it, and nothing happened, another one may. */
  reasonOf(error: unknown): unknown {
    const isWithoutLeader = error instanceof StoreError && error.code === "ErrNoLeader" && error.definite;
    return isWithoutLeader && this.store.isCutOff ? new StoreError("ErrUnhealthy", error.message) : error;
  }

  /** A request to the administration, in the form in which another node understands it. */
  asked(call: Call, method: string, target: string, body?: unknown): Asked {
    const bytes = Buffer.from(body === undefined ? "" : JSON.stringify(body));
    const { caller, deadline, givesUp } = this.limits(call);
    return {
      request: { method, target, body: bytes, idempotencyKey: undefined },
      origin: {
        forwardedBy: undefined,
        deadline,
        caller,
        get isGone() {
          return givesUp();
        },
        admit: () => this.admit(call, method === "GET" ? LOGIN : ROOT_ROLE),
      },
    };
  }
}
