/** The wire format of calls over HTTP, which the client and the server share. docs/reference/calls.md describes it. */

import type { InputIssue } from "../../machine/inputs.js";

export const CBOR_TYPE = "application/cbor";
/** The media type of a response in two parts: `null` as soon as the query starts, and then the {@link Reply}. */
export const CBOR_SEQUENCE_TYPE = "application/cbor-seq";
export const EVENT_STREAM_TYPE = "text/event-stream";
export const Path = {
  COMMAND: "/v1/commands/",
  QUERY: "/v1/queries/",
  WATCH: "/v1/watch/",
  BATCH: "/v1/commands",
  SESSIONS: "/v1/sessions",
} as const;
/** The path of one stream for several live queries. */
export const WATCH_MANY_PATH = "/v1/watch/@many";

export const MAX_BATCH_COMMANDS = 256;
/** A batch of several commands has at most this many bytes of input. */
export const MAX_BATCH_BYTES = 256 << 10;
export const MAX_STREAM_QUERIES = 1024;
/** The longest time limit that a request may name. */
export const MAX_REQUEST_MS = 60_000;
/** The stream of a live query sends an event or a heartbeat at this interval. */
export const HEARTBEAT_MS = 1500;
/** The last event of a live query that has failed. */
export const FAILURE_EVENT = "failure";
/** The last event of a stream that the client must open again, so that its queries are authorized again. */
export const RENEW_EVENT = "renew";
/** The event that says that a query of a shared stream is slow. Its data is the ms that a heartbeat may be late. */
export const SLOW_EVENT = "slow";
/** The event that takes the place of a query's first result, if the client has that result already. */
export const UNCHANGED_EVENT = "unchanged";

/**
 * A live query in the request for a shared stream, with its input in CBOR. The query's position in the request is the
 * id of its events. The digest names the client's latest result.
 */
export type StreamQuery = readonly [
  name: string,
  input: Uint8Array,
  consistency: "linearizable" | "local",
  digest?: Uint8Array,
];

/** A command in a batch, with its input in CBOR. */
export type BatchCommand = readonly [sequence: number, name: string, input: Uint8Array, key: string | null];

export interface Batch {
  readonly session: number;
  /** The client no longer waits for any command below this sequence number. */
  readonly lowest: number;
  readonly commands: readonly BatchCommand[];
  /** Asks for the `callerId` in the commands' replies. */
  readonly wantsCallerId?: true;
}

export interface Failure {
  readonly status: number;
  /** A short name of the error, for programs. */
  readonly error: string;
  readonly message: string;
  /** Whether this request certainly had no effect. Missing if the handler threw. */
  readonly definite?: boolean;
  /** Set if an asynchronous schema or `authorize` was still running at the time limit. */
  readonly slow?: true;
  /** Set if an asynchronous schema has refused the input. */
  readonly async?: true;
  readonly issues?: readonly InputIssue[];
  /** The handler's error: its name and code. If it is exposed, also its plain fields, or any other value as `value`. */
  readonly thrown?: Readonly<Record<string, unknown>>;
}

export type Reply = ({ readonly result: unknown } | Failure) & {
  /** A hash of the caller that `authorize` has named. It stays the same when that caller's token is refreshed. */
  readonly callerId?: string;
};
