/** The interface by which the server's parts trace requests. host/server/tracing/ implements it, and is loaded only with `--otlp`. */

import type { IncomingHttpHeaders } from "node:http";
import type { HttpRequest } from "../../http/message.js";
import type { KvResult } from "../../kv/machine.js";
import type { RaftNode, RaftNodeOptions } from "../../node/raft-node.js";
import type { NodeId } from "../../traits/transport.js";
import type { SocketAddress } from "../../transport/address.js";

/** Traces requests. Each method returns undefined for a request that is not part of a recorded trace. */
export interface Tracer {
  readonly stats: TracerStats;
  /**
   * A request has arrived that is no call of gRPC.
   * @param route the path of its route, without anything that a client chooses
   */
  http(request: HttpRequest, route: string): ServedSpan | undefined;
  /**
   * A call has arrived over gRPC.
   * @param method "/package.Service/Method"
   */
  rpc(method: string, headers: IncomingHttpHeaders): ServedSpan | undefined;
  /** This node sends the request that it serves on to another node. */
  forward(scheme: "http" | "https", to: SocketAddress, method: string, target: string): ForwardedSpan | undefined;
}

export interface TracerStats {
  /** Spans that the collector has taken. */
  readonly exported: number;
  /** Spans that were lost: the collector refused them, or was too slow or out of reach. */
  readonly dropped: number;
}

/** A request that this node serves. */
export interface ServedSpan {
  /** All work of `serve` until its promise is settled belongs to this request. */
  run<T>(serve: () => Promise<T>): Promise<T>;
  /** The request has been answered, with this HTTP status or gRPC code. */
  end(status: number): void;
}

/** A request that another node serves on behalf of this one. */
export interface ForwardedSpan {
  /** Tell the other node which trace the request belongs to. */
  readonly headers: Readonly<Record<string, string>>;
  /** It was answered with this HTTP status, or not answered for this reason. */
  end(outcome: number | string): void;
}

/** The ms that a message to a member and its response take on the line, as last measured; undefined if nobody knows. */
export type RoundTrip = (member: NodeId) => number | undefined;

/** The parts of a node that a request can change, other than its store. */
export type Change = "members" | "leader" | "snapshot";

/** Traces requests, and writes through the log. */
export interface NodeTracing {
  readonly tracer: Tracer;
  /** Trace of the request that is being served right here. */
  readonly traceId: string | undefined;
  /** Trace of the request that is making such a change on this node at the moment. */
  traceOf(change: Change): string | undefined;
  /** A node whose writes are followed. */
  node(options: RaftNodeOptions<KvResult>, roundTrip: RoundTrip): RaftNode<KvResult>;
  /** A sync of its log took so many ms. */
  synced(duration: number): void;
  /** Sends what is left, if that is possible at once. */
  close(): Promise<void>;
}
