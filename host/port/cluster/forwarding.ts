/** A request that one member sends to the HTTP port of another, and its outcomes. */

import type { SocketAddress } from "../../transport/address.js";
import type { Caller } from "../net/caller.js";

export interface ForwardedRequest {
  readonly method: string;
  /** Path and query as received. */
  readonly target: string;
  readonly body: Uint8Array;
  /** The client's idempotency key, if it gave one. */
  readonly idempotencyKey: string | undefined;
  /** The index of the configuration on which a change of members is based: see `BASE_HEADER`. */
  readonly base?: number | undefined;
  /** Whether this node reads the response itself, and so asks for typed errors. Otherwise it relays the response to its client. */
  readonly isCall?: boolean;
}

export interface MemberResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

export type MemberOutcome =
  | { readonly kind: "answer"; readonly response: MemberResponse }
  /** Nothing was sent, so nothing happened. */
  | { readonly kind: "unreachable"; readonly reason: string; readonly cause?: Error }
  /** The request was sent, at least in part, and got no response. */
  | { readonly kind: "unknown"; readonly reason: string; readonly cause?: Error };

export interface RequestForwarder {
  /**
   * Sends a request to another node, with a `timeout` in ms. Never rejects. A response has only the headers that are
   * passed on to the client.
   * @param caller the client for which the request is sent
   * @param watch gets a function that ends the wait early; the function that it returns is called when the wait ends
   */
  send(
    to: SocketAddress,
    request: ForwardedRequest,
    timeout: number,
    caller?: Caller,
    watch?: (giveUp: (reason: Error) => void) => () => void,
  ): Promise<MemberOutcome>;
}
