/**
 * Changes of members and transfers of leadership, for every protocol. The leader carries them out, whichever node
 * gets the request.
 */

import { type ChangedBody, MEMBERS_PATH, type MembersBody, type TransferredBody } from "../../client/admin-body.js";
import {
  BadChangeError,
  BadConfigurationError,
  ChangePendingError,
  NoQuorumError,
  NotCaughtUpError,
  NoVoterError,
  type RaftError,
  SnapshotError,
  TransferFailedError,
  UnknownNodeError,
} from "../../node/errors.js";
import { planChange } from "../../node/membership/change-plan.js";
import { type Edited, membersBody } from "./admin-members.js";
import type { Boards } from "./boards.js";
import { ClusterError, type ClusterErrorCode } from "./cluster-error.js";
import type { ClusterKind } from "./cluster-kind.js";
import type { ForwardedRequest } from "./forwarder.js";
import type { LeaderRouter, Origin } from "./leader-router.js";
import type { AdministeredNode } from "./served-node.js";

const HINT = `GET ${MEMBERS_PATH} tells`;

export interface AdministrationOptions {
  readonly node: AdministeredNode;
  readonly router: LeaderRouter;
  readonly kind: ClusterKind;
  /** The clock of deadlines. */
  readonly now: () => number;
  /** Rejects with a {@link ClusterError} if one of these nodes does not understand what the log has already. */
  readonly expectCapable?: ((newMembers: Rows) => Promise<void>) | undefined;
}

type Rows = ReturnType<AdministeredNode["configuration"]>["members"];

/** The request in the form in which it is forwarded to another node, and its sender. */
export interface Asked {
  readonly request: ForwardedRequest;
  readonly origin: Origin;
}

/** The members after the change. */
export type Edit = (members: Rows) => Edited;

/** @param base the index of the configuration that was edited */
type Submit = (target: NonNullable<Edited>, base: number) => Promise<void>;

/** Each method throws a {@link ClusterError} if the change was not made, or its outcome is unknown. */
export class Administration {
  constructor(private readonly options: AdministrationOptions) {}

  /** The members according to the leader. */
  members(asked: Asked): Promise<MembersBody> {
    const { node } = this.options;
    const act = async () => membersBody(node);
    return this.#lead(asked, "none", act, async () => {
      await node.read("index");
      return act();
    });
  }

  /** It can be repeated: if the members are already as requested, nothing changes. */
  change(asked: Asked, edit: Edit, force = false): Promise<ChangedBody> {
    const { expectCapable, node } = this.options;
    const change = (submit: Submit) => async (): Promise<ChangedBody> => {
      const { index, joint, members, pending } = node.configuration();
      // An uncommitted change may still be undone. So nothing can be said of it, and no other change may follow it.
      if (joint || pending) throw new ChangePendingError();
      await this.#authorize(asked);
      const edited = edit(members);
      if (edited !== undefined) {
        if ((asked.request.base ?? index) !== index) throw new ChangePendingError("superseded");
        await expectCapable?.(edited.filter(({ id }) => members.every((member) => member.id !== id)));
        await submit(edited, index);
      }
      return { index: node.configuration().index };
    };
    const act = (timeout: number) =>
      refusing(change((target, base) => node.reconfigure(target, { timeout, force, base })));
    return this.#lead(asked, "once", act, async (boards, timeout) => {
      const deadline = this.options.now() + timeout;
      // From then on, this node's configuration is as new as the leader's committed one.
      await node.read("index");
      return refusing(change((target, base) => this.#askChange(target, base, boards, deadline - this.options.now())));
    });
  }

  /** Transfers the leadership to a node; to the best one if none is named. */
  transfer(asked: Asked, to: number | undefined): Promise<TransferredBody> {
    const { node } = this.options;
    const act = async () => {
      await this.#authorize(asked);
      const leader = to === node.status.id ? to : await refusing(() => node.transfer(to));
      return { leader, term: node.status.term };
    };
    return this.#lead(asked, "again", act, (boards, remaining) => refusing(() => boards.transfer(to ?? 0, remaining)));
  }

  /** The log does not check the caller of these requests, and a leader may not have applied the latest change of users yet. */
  async #authorize({ origin }: Asked): Promise<void> {
    const { node, now } = this.options;
    if (node.status.applied < node.status.lastIndex) await node.read("index");
    await origin.admit?.();
    if (now() >= origin.deadline) throw new ClusterError("not ready", "the leader has not applied its log yet");
  }

  #askChange(target: NonNullable<Edited>, base: number, boards: Boards, timeout: number): Promise<void> {
    const { index, ...present } = this.options.node.configuration();
    if (index !== base) throw new ChangePendingError("superseded");
    return boards.reconfigure(planChange(present, target, "auto"), index, timeout);
  }

  #lead<Result>(
    { origin, request }: Asked,
    effect: "none" | "once" | "again",
    act: (remaining: number) => Promise<Result>,
    ask: (boards: Boards, remaining: number) => Promise<Result>,
  ): Promise<Result> {
    const { router, kind } = this.options;
    const work = {
      act,
      ask: kind.viaBoard(ask),
      isDoneHere: () => false,
      effect,
      hint: HINT,
      request,
      origin,
    };
    return router.call(work, (json) => json as Result);
  }
}

/** The codes of the node's permanent errors. If one is missing here, the leader router tries again. */
const ERRORS: readonly (readonly [new (...args: never[]) => RaftError, ClusterErrorCode])[] = [
  [ChangePendingError, "change pending"],
  [NotCaughtUpError, "not caught up"],
  [TransferFailedError, "transfer failed"],
  [UnknownNodeError, "unknown node"],
  [NoQuorumError, "no quorum"],
  [NoVoterError, "no voter"],
  [BadChangeError, "bad change"],
  [BadConfigurationError, "bad change"],
  [SnapshotError, "snapshot failed"],
];

/** Turns a permanent error of the node into an error of the request. */
export async function refusing<T>(act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    for (const [kind, code] of ERRORS) {
      if (error instanceof kind) throw new ClusterError(code, error.message, error.definite);
    }
    throw error;
  }
}
