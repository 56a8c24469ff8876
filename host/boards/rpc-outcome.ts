/** The outcome of a request to a leading board, as a response or as one of the node's errors. */

import { StatusCode } from "../core/abi.js";
import { statusName } from "../core/node.js";
import {
  BadChangeError,
  BadConfigurationError,
  BusyError,
  NotLeaderError,
  OutcomeUnknownError,
  RaftError,
  StoppedError,
  TooLargeError,
} from "../node/errors.js";
import { plainErrorOf } from "../node/status-errors.js";
import type { NodeId } from "../traits/transport.js";
import type { RpcClient } from "../transport/udp/rpc-client.js";
import { type RpcResponse, RpcStatus } from "../transport/udp/rpc-format.js";

interface Request {
  readonly to: NodeId;
  /** The length of the request's payload. */
  readonly bytes: number;
  readonly maxBytes: number;
}

/**
 * The board's response to a request that it has carried out.
 * @throws {RaftError} unless the leader has carried the request out
 */
export function responseOf(outcome: Awaited<ReturnType<RpcClient["request"]>>, request: Request): RpcResponse {
  if (outcome.kind === "busy" || outcome.sent === 0) throw new BusyError();
  if (outcome.kind === "silent") throw new OutcomeUnknownError(`node ${request.to}, a board, gave no answer in time`);
  const { response, sent } = outcome;
  if (response.status !== StatusCode.OK) throw errorOf(response, sent, request);
  return response;
}

function errorOf({ from, leader, status }: RpcResponse, sent: number, { bytes, maxBytes }: Request): RaftError {
  switch (status) {
    case RpcStatus.UNKNOWN:
      return new OutcomeUnknownError(`leadership changed before node ${from}, a board, knew what became of it`);
    case StatusCode.NOT_LEADER:
      // A board that has lost its memory may have carried out the first attempt.
      return sent === 1
        ? new NotLeaderError(leader)
        : new OutcomeUnknownError(`node ${from}, a board, leads no longer and does not know what became of it`);
    case StatusCode.TOO_LARGE:
      return new TooLargeError(bytes, maxBytes);
    case StatusCode.BAD_CHANGE:
      return new BadChangeError("the configuration cannot follow the one in force");
    case StatusCode.BAD_CONFIGURATION:
      return new BadConfigurationError(
        `the configuration does not fit the plan of node ${from}, a board: too many members, or an address that is too long`,
      );
    default:
      return plainErrorOf(status) ?? new StoppedError(`node ${from}, a board, takes no request: ${statusName(status)}`);
  }
}

/** A board did not respond to the status check, so the request was never sent to it. */
export class SilentBoardError extends RaftError {
  override readonly name = "SilentBoardError";
  readonly definite = true;
  constructor(id: number) {
    super(
      `node ${id} has no HTTP address in the configuration and answers no request over UDP: if it is a server, give it one ` +
        `(metalraft add ${id}=host:port,http=host:port)`,
    );
  }
}
