/**
 * The administration of another member, by peer requests. Every replica handles them, so one member with HTTP is enough.
 *
 * A copy of a request may arrive at any later time. So a change names the configuration that it edits, a transfer names the term, and a resync
 * names the one before it.
 */

import type { MemberInfo } from "../../core/configuration.js";
import { decodeData, encodeData } from "../../machine/codec.js";
import type { ResyncOrder } from "../../member/directory/record.js";
import type { Overwrite } from "../../member/directory/replica-record.js";
import type { UpgradeStatus } from "../../member/upgrade-status.js";
import { NotLeaderError, OutcomeUnknownError, RaftError, StoppedError } from "../../node/errors.js";
import type { NodeReport, RaftNode, ReconfigureOptions } from "../../node/raft-node.js";
import type { Corruption } from "../../node/repair/verdict.js";
import type { NodeId } from "../../traits/transport.js";
import { PeerRequestError, RequestKind } from "../../transport/requests/peer-requests.js";
import type { MemberPlatform } from "../cluster/platforms.js";
import type { ResyncRequest } from "../divergence/resync.js";
import type { SkippedHandler } from "../faulty-code/skip-agreement.js";
import type { StandingName } from "../standing.js";

export interface ProgramView {
  /** The version of the machine in this member's program. */
  readonly version: number;
  readonly activeVersion: number;
  /** The digest of the bundle in this member's program. */
  readonly bundle?: string | undefined;
  readonly activeBundle?: string | undefined;
  readonly bundleRefusal?: string | undefined;
  /** Whether the program has `previous`, and whether this member's log or snapshots may need it. */
  readonly previous: "none" | "needed" | "unneeded";
  /** The reason for the member's standing. */
  readonly fault?: string | undefined;
  /** The member's runtime, processor and database. */
  readonly platform: MemberPlatform | undefined;
  readonly resync: ResyncOrder;
  readonly overwritten?: Overwrite | undefined;
  readonly unreadyReason?: string | undefined;
  /** Whether the member knows of members that differ in an outcome or in their states. */
  readonly seesDifference: boolean;
  /** While the states differ: the members that agree with each other, and the parts that differ. */
  readonly difference?: Required<Pick<Corruption, "groups" | "parts">> | undefined;
  /** The member's standing: what it may do now. */
  readonly standing: StandingName;
  readonly skipped: readonly SkippedHandler[];
  /** Why the member's release is not activated: its bundle is refused, or its migration fails, on any member. */
  readonly activationFailure?: string | undefined;
}

/** A member's report on itself, for the administration. */
export interface MemberView extends NodeReport, UpgradeStatus {
  readonly diskDamaged: boolean;
  readonly corrupt: boolean;
  /** The member's report on its program. */
  readonly program: ProgramView;
}

type Order =
  | { readonly kind: "view" }
  | { readonly kind: "transfer"; readonly to: NodeId; readonly term: number }
  | ({ readonly kind: "resync" } & ResyncRequest)
  | {
      readonly kind: "reconfigure";
      readonly target: readonly MemberInfo[];
      readonly options: ReconfigureOptions & { readonly base: number };
    };

type Failure = Pick<RaftError, "definite" | "message" | "name">;
type Response = { readonly view: MemberView } | { readonly failure: Failure };

/** An error of another member's node, under the name that it had there. */
class RemoteError extends RaftError {
  readonly definite: boolean;

  constructor({ definite, message, name }: Failure) {
    super(message);
    this.name = name;
    this.definite = definite;
  }
}

export class RemoteAdmin {
  constructor(
    private readonly node: RaftNode<void>,
    private readonly replicaView: () => Pick<MemberView, "applied" | "program" | "snapshotActivity"> & UpgradeStatus,
    private readonly resync: (request: ResyncRequest) => Promise<void>,
    private readonly expectState: (target: readonly MemberInfo[], isForced: boolean) => Promise<void>,
  ) {}

  open(): void {
    this.node.requests.handle(RequestKind.ADMIN, async (order) =>
      encodeData(await this.#handle(decodeData(order) as Order)),
    );
  }

  /**
   * Has a member carry out an order of the administration.
   * @param timeout in ms
   * @returns the member's view after it has carried out the order
   * @throws {RaftError}
   */
  async send(member: NodeId, order: Order, timeout: number): Promise<MemberView> {
    const response = await (member === this.node.status.id ? this.#handle(order) : this.#ask(member, order, timeout));
    if ("failure" in response) throw new RemoteError(response.failure);
    return response.view;
  }

  async #ask(member: NodeId, order: Order, timeout: number): Promise<Response> {
    if (member === 0) throw new NotLeaderError(0);
    try {
      const options = { timeout: Math.max(1, Math.ceil(timeout)) };
      return decodeData(
        await this.node.requests.request(member, RequestKind.ADMIN, encodeData(order), options),
      ) as Response;
    } catch (error) {
      if (!(error instanceof PeerRequestError)) throw error;
      if (error.reason === "closed") throw new StoppedError("the replica has stopped", false);
      throw new OutcomeUnknownError(`member ${member} does not respond`);
    }
  }

  async #handle(order: Order): Promise<Response> {
    const { node } = this;
    try {
      if (order.kind === "reconfigure") {
        await this.expectState(order.target, order.options.force === true);
        await node.reconfigure(order.target, order.options);
      } else if (order.kind === "resync") await this.resync(order);
      else if (order.kind === "transfer") {
        if (order.term !== node.term || !node.isLeader) throw new NotLeaderError(node.status.leader);
        if (order.to !== node.status.id) await node.transfer(order.to);
      } else if (order.kind !== "view") throw new TypeError("the order is of a later release");
      return {
        view: { ...node.report(), diskDamaged: node.health.isDamaged, corrupt: node.isCorrupt, ...this.replicaView() },
      };
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      return { failure: { name: error.name, message: error.message, definite: error.definite } };
    }
  }
}
