/**
 * A member's registration in the leader's configuration: whether it is listed, and at which address.
 *
 * Each member has only its own address recorded. If leaders recorded their lists, one with an outdated list would undo a move.
 *
 * Until the first change, each member takes the configuration from its own list. So a leader may show a new address that the others lack: a
 * member that has moved asks for an entry in any case.
 */

import { sleep } from "../base/runtime.js";
import { BadConfigurationError } from "../node/errors.js";
import type { NodeId } from "../traits/transport.js";
import { RequestKind } from "../transport/requests/peer-requests.js";
import { AddressExchange } from "./address-exchange.js";
import { ask, askForChange, type ClusterContext, serve } from "./context.js";
import type { Listing } from "./removal-monitor.js";

/** Matches a wildcard address such as 0.0.0.0, which only says where to listen. */
const WILDCARD = /(^|=)(0\.0\.0\.0|\[::\]):/;

interface Request {
  /** The address that the leader is to record for the sender. */
  readonly address?: string;
  /** The index of the configuration to change, so that a late copy of the request undoes no later move. */
  readonly base?: number | undefined;
}

/** The response about a member's registration. Only a member with a leader and a committed configuration gives one. */
interface Response {
  readonly index: number;
  /** The recorded address of the member that asked; undefined if it is no member. */
  readonly address: string | undefined;
  readonly leader: NodeId;
  readonly leaderAddress: string | undefined;
  /** Why the address cannot be recorded. */
  readonly error: string | undefined;
  /** Whether this request has put the address into the log. */
  readonly isRecorded: boolean;
}

export class AddressRegistration {
  readonly #exchange: AddressExchange;

  constructor(private readonly context: ClusterContext) {
    this.#exchange = new AddressExchange(context);
    serve<Request, Response>(context, RequestKind.STANDING, (request, from) => this.#respond(request, from));
  }

  /** Asks a peer whether this member is listed. The response also leads to a leader that has moved. */
  async listingAt(peer: NodeId): Promise<Listing | undefined> {
    const { id, node, signal, transport } = this.context;
    // An empty member has not been added yet.
    if (!node.status.running || node.status.lastIndex === 0) return undefined;
    const response = await ask<Response>(this.context, peer, RequestKind.STANDING, {});
    if (response === undefined || signal.aborted) return undefined;
    const { address, index, leader, leaderAddress } = response;
    const lacksLeader = leader !== id && transport.connectedPeers()?.includes(leader) === false;
    if (lacksLeader && leaderAddress !== undefined) transport.addresses.suggest(leader, leaderAddress);
    // A member that catches up passes through configurations without it, and a follower may be as far behind.
    return node.roles() === 0 && leader !== peer ? undefined : { member: address !== undefined, index };
  }

  /**
   * Resolves when the leader has recorded this address, or never will.
   * @param mayBeOutdated whether the address counts only if it has changed since an earlier start
   */
  async advertise(address: string, mayBeOutdated = false): Promise<void> {
    const { electionTimeout, heartbeat, id, node, notice, record, runtime, signal } = this.context;
    if (address === "" || WILDCARD.test(address)) return;
    const keep = () => record.update({ advertised: address }).catch(() => undefined);
    if (record.facts.advertised === undefined && !signal.aborted) await keep();
    const hasMoved = record.facts.advertised !== address;
    if (mayBeOutdated && !hasMoved) return;
    let base: number | undefined;
    for (let ms = heartbeat; !signal.aborted; ms = Math.min(2 * ms, electionTimeout)) {
      const { leader } = node.status;
      if (hasMoved && leader === 0) this.#exchange.round(address);
      const response = await this.#askLeader(leader, { address, base });
      if (signal.aborted) return;
      if (response?.error !== undefined) return notice({ kind: "wrong-address", message: response.error });
      if (response?.isRecorded === true) {
        notice({ kind: "moved", message: `member ${id} has the address ${address} from now on` });
        return keep();
      }
      // Boards do not respond.
      if (!hasMoved && leader !== 0 && (response?.address ?? this.#addressOf(id)) === address) return;
      if (response?.address !== undefined && response.index !== base) base = response.index;
      else await sleep(runtime, ms, signal);
    }
  }

  async #askLeader(leader: NodeId, request: Request): Promise<Response | undefined> {
    if (leader === this.context.id) return this.#respond(request, leader).catch(() => undefined);
    return leader === 0 ? undefined : askForChange<Response>(this.context, leader, RequestKind.STANDING, request);
  }

  async #respond({ address, base }: Request, from: NodeId): Promise<Response> {
    const { node } = this.context;
    let error: string | undefined;
    const changes = address !== undefined && base === node.configuration().index;
    if (changes) {
      await node.updateMember(from, { address }).catch((cause: unknown) => {
        if (!(cause instanceof BadConfigurationError)) throw cause;
        error = cause.message;
      });
    }
    const { leader } = node.status;
    const { index, members, pending } = node.configuration();
    if (leader === 0 || pending || members.length === 0)
      throw new Error("the membership is not final yet: there is no leader, or a change is pending");
    return {
      index,
      address: this.#addressOf(from),
      leader,
      leaderAddress: this.#addressOf(leader),
      error,
      isRecorded: changes && error === undefined,
    };
  }

  #addressOf(member: NodeId): string | undefined {
    return this.context.node.members().find(({ id }) => id === member)?.address;
  }
}
