/** The typed errors for rejections of the core. */

import { StatusCode } from "../core/abi.js";
import type { MemberInfo } from "../core/configuration.js";
import { type CoreNode, statusName } from "../core/node.js";
import {
  BadChangeError,
  BadConfigurationError,
  BusyError,
  ChangePendingError,
  NoQuorumError,
  NotCaughtUpError,
  NotLeaderError,
  NotReadyError,
  NoVoterError,
  type RaftError,
  StoppedError,
  TransferFailedError,
  TransferringError,
  UnknownNodeError,
} from "./errors.js";
import { explainBadConfiguration } from "./membership/bad-configuration.js";

/** Errors that have the same text whichever core refused; undefined for the others. */
export function plainErrorOf(status: number): RaftError | undefined {
  switch (status) {
    case StatusCode.BUSY:
      return new BusyError();
    case StatusCode.NOT_READY:
      return new NotReadyError();
    case StatusCode.TRANSFERRING:
      return new TransferringError();
    case StatusCode.CHANGE_PENDING:
      return new ChangePendingError();
    case StatusCode.NOT_CAUGHT_UP:
      return new NotCaughtUpError();
    case StatusCode.NO_QUORUM:
      return new NoQuorumError();
    case StatusCode.OUT_OF_CONTACT:
      return new TransferFailedError(
        "leadership was not transferred: the leader has not heard from the member within an election timeout",
      );
    case StatusCode.NO_VOTER:
      return new NoVoterError();
    case StatusCode.UNKNOWN_NODE:
      return new UnknownNodeError("there is no such member, or it cannot lead");
    default:
      return undefined;
  }
}

/**
 * The error for what this node's core refused.
 * @param members of the configuration that it was given, if it was one
 */
export function errorOf(status: number, core: CoreNode, members: readonly MemberInfo[] = []): RaftError {
  switch (status) {
    case StatusCode.NOT_LEADER:
      return new NotLeaderError(core.leader);
    case StatusCode.BAD_CHANGE:
      return new BadChangeError(
        "the configuration cannot follow the current one: an existing member cannot become a witness, or stop being " +
          "one; remove it and add another",
      );
    case StatusCode.BAD_CONFIGURATION:
      return new BadConfigurationError(explainBadConfiguration(members, core.plan));
    case StatusCode.REENTERED:
      return new StoppedError(
        "the state machine or an observer called the node that was calling it: do that in a later turn, as with setImmediate()",
      );
    default:
      return plainErrorOf(status) ?? new StoppedError(`the node accepts no input: ${statusName(status)}`);
  }
}
