/**
 * Calls to replicas over HTTP. It loads neither the core nor a module of Node.
 * @module metalraft/client
 */

export { InputError, type InputIssue } from "../../machine/inputs.js";
export { DataError } from "../../machine/plain-data.js";
export { OutcomeUnknownError, RaftError, StoppedError } from "../../node/errors.js";
export type { CommandOptions } from "../../replica/calls/command-options.js";
export { NotAppliedError, OverloadedError } from "../../replica/calls/limits.js";
export type { QueryOptions } from "../../replica/calls/queries.js";
export {
  CommandSkippedError,
  KeyLimitError,
  KeyReusedError,
  QuerySkippedError,
} from "../../replica/errors.js";
export { type Client, connect } from "./connect.js";
export type { Fetch, FetchResponse } from "./endpoints.js";
export { RequestError } from "./errors.js";
export type { ClientHeaders, ClientOptions } from "./options.js";
export type { WatchOptions } from "./query-sender.js";
