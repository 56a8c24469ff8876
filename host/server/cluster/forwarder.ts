/**
 * The forwarder, which sends a request to another node over HTTP. There are three outcomes: a response; no response and nothing sent, so
 * nothing happened; and no response after something was sent, so the outcome is unknown.
 */

import { MISDIRECTED } from "../../client/admin-body.js";
import { BASE_HEADER, DEFINITE_HEADER, TIMEOUT_HEADER } from "../../client/headers.js";
import { CLUSTER_ERROR_TYPE, decodeError } from "../../port/cluster/error-codec.js";
import type {
  ForwardedRequest,
  MemberOutcome,
  MemberResponse,
  RequestForwarder,
} from "../../port/cluster/forwarding.js";
import { type Caller, callerHeaders, FORWARDED_HEADER } from "../../port/net/caller.js";
import type { Tracer } from "../../port/net/tracer.js";
import type { SocketAddress } from "../../transport/address.js";
import type { ClusterIds } from "../../transport/cluster-identity.js";
import type { CredentialSource } from "../../transport/tls/credentials.js";
import { HttpMemberClient, type MemberClient } from "../environment/member-client.js";
import { clusterHeaders } from "./cluster-check.js";

export { DEFINITE_HEADER, FORWARDED_HEADER, TIMEOUT_HEADER };

/** The header with the client's idempotency key: a write is applied once, however often it is sent. */
export const IDEMPOTENCY_HEADER = "idempotency-key";
/** The prefix of this service's own headers. */
const OWN_HEADERS = "metalraft-";

/** How much earlier the other node's deadline is, in ms. It knows more about the outcome, so it must respond first. */
const RESPONSE_MARGIN_MS = 100;

export interface ForwarderOptions {
  /** The HTTP client for other members. By default, one that uses sockets. */
  readonly client?: MemberClient | undefined;
  /** The TLS credentials, if the nodes use TLS. */
  readonly credentials?: CredentialSource | undefined;
  /** Traces the forwarded requests. */
  readonly tracer?: Tracer | undefined;
  /** The cluster that every request names. A node of another one refuses the request. */
  readonly cluster?: () => ClusterIds;
  /** Called when a node has refused a request because it belongs to another cluster. */
  readonly onMisdirected?: () => void;
}

const NO_BYTES = new Uint8Array(0);

/** A GET request that this node itself sends to another one. */
export function question(target: string): ForwardedRequest {
  return { method: "GET", target, body: NO_BYTES, idempotencyKey: undefined, isCall: true };
}

export class Forwarder implements RequestForwarder {
  readonly #client: MemberClient;
  readonly #scheme: "http" | "https";
  readonly #tracer: Tracer | undefined;

  /**
   * @param from this node's id
   * @param maxResponseBytes the longest response that is accepted
   */
  constructor(
    private readonly from: number,
    private readonly maxResponseBytes: number,
    private readonly options: ForwarderOptions = {},
  ) {
    const { client, credentials, tracer } = options;
    this.#tracer = tracer;
    this.#scheme = credentials === undefined ? "http" : "https";
    this.#client = client ?? new HttpMemberClient(credentials);
  }

  async send(
    to: SocketAddress,
    { method, target, body, idempotencyKey, base, isCall }: ForwardedRequest,
    timeout: number,
    caller: Caller = {},
    watch?: (giveUp: (reason: Error) => void) => () => void,
  ): Promise<MemberOutcome> {
    const span = this.#tracer?.forward(this.#scheme, to, method, target);
    const { cluster, onMisdirected } = this.options;
    const headers = {
      [FORWARDED_HEADER]: this.from,
      [TIMEOUT_HEADER]: Math.max(1, Math.floor(timeout - RESPONSE_MARGIN_MS)),
      ...(cluster && clusterHeaders(cluster())),
      ...callerHeaders(caller),
      ...(idempotencyKey === undefined ? {} : { [IDEMPOTENCY_HEADER]: idempotencyKey }),
      ...(base === undefined ? {} : { [BASE_HEADER]: base }),
      ...(isCall === true ? { accept: CLUSTER_ERROR_TYPE } : {}),
      ...span?.headers,
    };
    const { maxResponseBytes } = this;
    const request = { method, target, headers, body, timeout, maxResponseBytes, onStart: watch };
    const outcome = await this.#client.request(to, request);
    span?.end(outcome.kind === "answer" ? outcome.response.status : outcome.reason);
    if (outcome.kind !== "answer") return outcome;
    if (outcome.response.status === MISDIRECTED) {
      onMisdirected?.();
      return { kind: "unreachable", reason: `${to.host}:${to.port}: ${decodeError(outcome.response).message}` };
    }
    return { kind: "answer", response: { ...outcome.response, headers: passedOn(outcome.response) } };
  }

  /** Closes all connections: call this when no request is in flight. */
  close(): void {
    this.#client.close();
  }
}

function passedOn({ headers }: MemberResponse): Record<string, string> {
  const passed: Record<string, string> = {};
  for (const [name, value] of Object.entries(headers)) {
    const wanted = name.startsWith(OWN_HEADERS) || ["content-type", "etag", "allow", "retry-after"].includes(name);
    if (wanted) passed[name] = value;
  }
  return passed;
}
