/**
 * Changes of members and transfers of leadership, for every protocol. The leader carries them out, whichever node
 * gets the request.
 */

import { type ChangedBody, MEMBERS_PATH, type MembersBody, type TransferredBody } from "../../client/admin-body.js";
import { ChangePendingError, RaftError } from "../../node/errors.js";
import { type Edited, membersBody } from "./admin-members.js";
import { ClusterError, type ClusterErrorCode } from "./cluster-error.js";
import type { ForwardedRequest } from "./forwarding.js";
import type { LeaderRouter, Origin } from "./leader-router.js";
import type { AdministeredNode } from "./served-node.js";

const HINT = `GET ${MEMBERS_PATH} tells`;

export interface AdministrationOptions {
  readonly node: AdministeredNode;
  readonly router: LeaderRouter;
  /** The way to a leader without an HTTP address: a replica or a board. */
  readonly remoteLeader?: RemoteLeader | undefined;
  /** Waits until this node has applied the committed log. */
  readonly catchUp: () => Promise<void>;
  /** The clock of deadlines. */
  readonly now: () => number;
  /** Rejects with a {@link ClusterError} if the members could not carry on, as with a release that is too old. */
  readonly expectCapable?: ((newMembers: Rows, all: Rows, force: boolean) => Promise<void>) | undefined;
}

/** A leader without an HTTP address. Time limits are in ms. */
export interface RemoteLeader {
  members(timeout: number): Promise<MembersBody>;
  /** @returns the index of the new configuration */
  reconfigure(
    target: Rows,
    options: { readonly base: number; readonly force: boolean; readonly timeout: number },
  ): Promise<number>;
  /** @param to the new leader, or 0 for the most suitable member */
  transfer(to: number, timeout: number): Promise<TransferredBody>;
}

type Rows = ReturnType<AdministeredNode["configuration"]>["members"];

/** The request in the form in which it is forwarded to another node, and its sender. */
export interface Asked {
  readonly request: ForwardedRequest;
  readonly origin: Origin;
}

/** A function that computes the new members from the current ones. */
export type Edit = (members: Rows) => Edited;

/**
 * @param base the index of the configuration that was edited
 * @returns the index of the new configuration
 */
type Submit = (target: NonNullable<Edited>, base: number) => Promise<number>;

/** Changes members and transfers leadership. Its methods throw a {@link ClusterError} on failure or unknown outcome. */
export class Administration {
  constructor(private readonly options: AdministrationOptions) {}

  /** The members according to the leader. */
  members(asked: Asked): Promise<MembersBody> {
    const { node } = this.options;
    const act = async () => membersBody(node);
    return this.#lead(asked, "none", act, (leader, timeout) => leader.members(timeout));
  }

  /** Changes the members. Idempotent: if they are already as requested, nothing changes. */
  change(asked: Asked, edit: Edit, force = false): Promise<ChangedBody> {
    const { expectCapable, node } = this.options;
    const change = (submit: Submit, ofLeader?: MembersBody) => async (): Promise<ChangedBody> => {
      const { joint, members, pending, ...own } = node.configuration();
      // A member that has loaded a snapshot knows its configuration by the index of that snapshot, so only the leader's index counts.
      const { index } = ofLeader ?? own;
      // An uncommitted change may still be undone. So nothing can be said of it, and no other change may follow it.
      if (joint || pending || ofLeader?.joint || ofLeader?.committed === false) throw new ChangePendingError();
      await this.#authorize(asked);
      const edited = edit(members);
      if (edited !== undefined) {
        if ((asked.request.base ?? index) !== index) throw new ChangePendingError("superseded");
        await expectCapable?.(
          edited.filter(({ id }) => members.every((member) => member.id !== id)),
          edited,
          force,
        );
        return { index: await submit(edited, index) };
      }
      return { index: node.configuration().index };
    };
    const act = (timeout: number) =>
      refusing(
        change((target, base) =>
          node.reconfigure(target, { timeout, force, base }).then(() => node.configuration().index),
        ),
      );
    return this.#lead(asked, "once", act, async (leader, timeout) => {
      const deadline = this.options.now() + timeout;
      const ofLeader = await leader.members(timeout);
      // From then on, this node's configuration is as new as the leader's committed one.
      await this.options.catchUp();
      return refusing(
        change(
          (target, base) => leader.reconfigure(target, { base, force, timeout: deadline - this.options.now() }),
          ofLeader,
        ),
      );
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
    return this.#lead(asked, "again", act, (leader, remaining) => refusing(() => leader.transfer(to ?? 0, remaining)));
  }

  /** Authorizes the caller once the log is applied: a leader may not have applied the latest change of users yet. */
  async #authorize({ origin }: Asked): Promise<void> {
    const { node, now } = this.options;
    if (node.status.applied < node.status.lastIndex) await this.options.catchUp();
    await origin.admit?.();
    if (now() >= origin.deadline) throw new ClusterError("not ready", "the leader has not applied its log yet");
  }

  #lead<Result>(
    { origin, request }: Asked,
    effect: "none" | "once" | "again",
    act: (remaining: number) => Promise<Result>,
    ask: (leader: RemoteLeader, remaining: number) => Promise<Result>,
  ): Promise<Result> {
    const { remoteLeader, router } = this.options;
    const work = {
      act,
      ask: remoteLeader && ((remaining: number) => ask(remoteLeader, remaining)),
      isDoneHere: () => false,
      effect,
      hint: HINT,
      request,
      origin,
    };
    return router.call(work, (json) => json as Result);
  }
}

/** Maps the names of a node's permanent errors to error codes. The leader router retries all other errors. */
const ERRORS: Readonly<Record<string, ClusterErrorCode>> = {
  ChangePendingError: "change pending",
  NotCaughtUpError: "not caught up",
  TransferFailedError: "transfer failed",
  UnknownNodeError: "unknown node",
  NoQuorumError: "no quorum",
  NoVoterError: "no voter",
  BadChangeError: "bad change",
  BadConfigurationError: "bad change",
  SnapshotError: "snapshot failed",
};

/** Turns a permanent error of the node into an error of the request. */
export async function refusing<T>(act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    const code = ERRORS[error.name];
    throw code === undefined ? error : new ClusterError(code, error.message, error.definite);
  }
}
