/**
 * Joining and leaving. A replica asks the leader to change the members, and repeats the request until the change is complete.
 *
 * A copy of a request may arrive at any later time, when it would undo a later change. So each request names the configuration that the
 * leader last reported, and changes no newer one.
 */

import { sleep } from "../../base/runtime.js";
import { MemberRole } from "../../core/abi.js";
import { askForChange, serve } from "../../member/context.js";
import {
  BadChangeError,
  BadConfigurationError,
  NotCaughtUpError,
  NoVoterError,
  OutcomeUnknownError,
  StoppedError,
} from "../../node/errors.js";
import type { NodeId } from "../../traits/transport.js";
import { RequestKind } from "../../transport/requests/peer-requests.js";
import type { ProgramContext } from "../context.js";
import type { MachineVersion, Versions } from "../state/versions.js";

/** A member of a cluster of replicas, and the address at which its peers reach it. */
export interface Member {
  readonly id: NodeId;
  readonly address: string;
}

interface JoinRequest {
  readonly address: string;
  readonly release: MachineVersion;
  /** The member whose place the new one takes. */
  readonly replaces?: NodeId | undefined;
}

interface Guard {
  /** The configuration's index that the leader last reported ({@link Response.base}); undefined before that. */
  readonly base: number | undefined;
}

/** The response to a request to join or leave. Without `isDone` or `error`, the request is to be repeated. */
interface Response {
  /** The index of the leader's committed configuration, if the request named an older one. */
  readonly base?: number;
  /** Whether the leader has done its part of the change. */
  readonly isDone?: boolean;
  /** Why the leader will never make the change. */
  readonly error?: string;
  /** The member to ask instead. Only a member that does not lead sets this. */
  readonly leader?: Member;
  /** What holds the request up for now. If the time runs out, the error names it. */
  readonly obstacle?: string;
}

export interface ChangeLimits {
  /** ms without a leader's agreement after which the change is given up. */
  readonly timeout: number;
  readonly signal: AbortSignal | undefined;
}

/** This member as the source of a state for new members (copying/earlier-programs.ts). */
interface StateSource {
  haveOnlyState(leaving: readonly NodeId[]): Promise<boolean>;
  prepareJoin(): boolean;
}

export class MemberChanges {
  /** Whether this member, which replaces another, has started as a voter, and does not know yet that it stays one. */
  #isUnconfirmed = false;
  readonly #context: ProgramContext;
  readonly #versions: Versions;

  constructor(
    context: ProgramContext,
    versions: Versions,
    private readonly states: StateSource,
  ) {
    this.#context = context;
    this.#versions = versions;
  }

  /** Starts responding to peers' requests to join and leave. */
  open(): void {
    const context = this.#context;
    serve<JoinRequest & Guard, Response>(context, RequestKind.JOIN, (request, from) =>
      this.#asLeader(async () => this.#checkBase(request) ?? this.#add(from, request)),
    );
    serve<Guard, Response>(context, RequestKind.LEAVE, (request, from) =>
      this.#asLeader(async () => this.#checkBase(request) ?? this.#remove(from)),
    );
  }

  get isVoter(): boolean {
    return (this.#context.node.roles() & MemberRole.VOTER) !== 0;
  }

  /** Whether this successor has started as a voter, and a leader has dropped its promotion since. */
  get hasLostPromotion(): boolean {
    return this.#isUnconfirmed && !this.isVoter;
  }

  /**
   * Joins the cluster, and resolves when this replica is a voter.
   * @param admit called before each attempt; resolves with whether the replica may take part
   */
  async join(
    contact: Member,
    request: JoinRequest,
    limits: ChangeLimits,
    admit: (peer: NodeId) => Promise<boolean>,
  ): Promise<void> {
    const { node } = this.#context;
    await this.#pursue("join", contact, limits, async (peer, base) => {
      if (this.isVoter && !node.status.changePending) {
        const { replaces = 0 } = request;
        if (node.roles(replaces) === 0) return true;
        return {
          error: `it is a voter now, but has not replaced member ${replaces}: remove that one with node.removeMember(${replaces}) on the leader`,
        };
      }
      return (await admit(peer))
        ? askForChange<Response>(this.#context, peer, RequestKind.JOIN, { ...request, base })
        : undefined;
    });
  }

  /**
   * Confirms that a successor, which is a voter by its own log, stays one. That entry may be uncommitted, and the next
   * leader may drop it. No leader promotes a successor by itself, so this one then asks again. The start does not wait
   * for that, because it needs no leader.
   */
  async confirmPromotion(request: JoinRequest): Promise<void> {
    const { heartbeat, node, runtime, signal } = this.#context;
    this.#isUnconfirmed = true;
    for (let base: Guard["base"]; !signal.aborted; await sleep(runtime, heartbeat, signal)) {
      const { changePending, leader } = node.status;
      if (changePending) continue;
      if (node.roles() !== MemberRole.LEARNER) break;
      if (leader === 0) continue;
      base =
        (await askForChange<Response>(this.#context, leader, RequestKind.JOIN, { ...request, base }))?.base ?? base;
    }
    this.#isUnconfirmed = false;
  }

  /** Finds the cluster through the contact, the only address that a joined member knows after all have moved. */
  async findCluster(contact: (signal: AbortSignal) => Promise<Member>): Promise<void> {
    const { electionTimeout, id, node, runtime, signal, transport } = this.#context;
    for (;;) {
      await sleep(runtime, electionTimeout, signal);
      if (signal.aborted) return;
      // The leader may be lost again before it has recorded this member's address. And the contact may know nobody's.
      const lacksPeer = node
        .members()
        .some((peer) => peer.id !== id && transport.connectedPeers()?.includes(peer.id) === false);
      if (node.status.leader !== 0 && !lacksPeer) continue;
      const found = await contact(signal).catch(() => undefined);
      if (found !== undefined && node.roles(found.id) !== 0)
        return transport.addresses.suggest(found.id, found.address);
    }
  }

  /** Asks the leader to remove this replica. Resolves when the removal is committed. */
  async leave(limits: ChangeLimits): Promise<void> {
    const { id, node } = this.#context;
    const other = node.members().find((member) => member.id !== id && (member.roles & MemberRole.VOTER) !== 0);
    if (other === undefined) throw new BadChangeError(`member ${id} is the only voter, so it cannot leave: stop it`);
    // Each attempt checks anew, because the other members with a state may leave meanwhile.
    const unlessNeeded = async <Result>(remove: () => Promise<Result>) =>
      (await this.states.haveOnlyState([id]))
        ? { obstacle: "no other member that responds has copied its state" }
        : await remove();
    await this.#pursue("leave", other, limits, async (peer, base) => {
      // A leader removes itself. Two that first handed over could pass the leadership back and forth for ever.
      const response: Response | undefined = await (node.isLeader
        ? this.#asLeader(() => unlessNeeded(() => this.#remove(id)))
        : unlessNeeded(() => askForChange<Response>(this.#context, peer, RequestKind.LEAVE, { base })));
      return response?.isDone === true || response;
    });
  }

  /** Repeats an attempt, at the leader as far as that is known, until it returns true. */
  async #pursue(
    verb: string,
    first: Member,
    { signal, timeout }: ChangeLimits,
    attempt: (peer: NodeId, base: Guard["base"]) => Promise<Response | true | undefined>,
  ): Promise<void> {
    const { heartbeat, id, node, runtime, transport } = this.#context;
    let target = first;
    let base: Guard["base"];
    for (let deadline = runtime.now() + timeout, round = 0; ; round++) {
      // The node forgets a peer when a change commits, and may never have had this one.
      transport.addresses.suggest(target.id, target.address);
      const response = await attempt(target.id, base);
      if (response === true) return;
      base = response?.base ?? base;
      if (response?.error !== undefined) throw new BadChangeError(`member ${id} cannot ${verb}: ${response.error}`);
      if (response?.isDone === true) deadline = runtime.now() + timeout;
      await sleep(runtime, heartbeat / 2, this.#context.signal);
      if (this.#context.signal.aborted)
        throw new StoppedError(`the replica has stopped: it may or may not ${verb}`, false);
      if (signal?.aborted === true || runtime.now() >= deadline) {
        // A leader whose state may be wrong withholds the snapshot that a new member needs.
        const hint = node.status.leader === 0 ? "" : ' (if "metalraft status" shows members that differ, resync first)';
        const obstacle = response?.obstacle ?? `no leader has agreed within ${timeout} ms${hint}`;
        const reason = signal?.aborted === true ? "the signal was aborted" : obstacle;
        throw new OutcomeUnknownError(`${reason}: member ${id} may or may not ${verb}. Try again to complete it`, {
          cause: signal?.reason,
        });
      }
      const known = [first, ...node.members()].filter((member) => member.id !== id);
      if (response === undefined) target = known[round % known.length] ?? first;
      else if (response.leader !== undefined && response.leader.id !== id) target = response.leader;
    }
  }

  async #asLeader(change: () => Promise<Response>): Promise<Response> {
    const { node } = this.#context;
    if (!node.isLeader) {
      const leader = node.members().find(({ id }) => id === node.status.leader);
      if (leader === undefined) throw new Error("no leader is known");
      return { leader: { id: leader.id, address: leader.address } };
    }
    try {
      // An entry of this term must be committed, so that the members and the version are those of the cluster.
      // The leader's state may differ: its repair may be waiting for this very change.
      await node.catchUp();
      return node.isLeader && !node.status.changePending ? await change() : {};
    } catch (error) {
      const isFinal =
        error instanceof BadChangeError || error instanceof BadConfigurationError || error instanceof NoVoterError;
      return isFinal ? { error: error.message } : {};
    }
  }

  /** The response to a request that may be older than the configuration; undefined if the request is current. */
  #checkBase({ base }: Guard): Response | undefined {
    const { index } = this.#context.node.configuration();
    return base !== undefined && base >= index ? undefined : { base: index };
  }

  async #add(id: NodeId, { address, release, replaces }: JoinRequest): Promise<Response> {
    const { node, phases, standing } = this.#context;
    const isReplacing = replaces !== undefined && node.roles(replaces) !== 0;
    if (node.roles(id) !== 0) {
      if (replaces !== undefined) await this.#promote(id, replaces);
      return { isDone: true };
    }
    if (replaces !== undefined && !isReplacing && this.#context.record.facts.storages[replaces] === undefined) {
      const members = node.members().map((member) => member.id);
      return { error: `there is no member ${replaces} to replace: the members are ${members.join(", ")}` };
    }
    const error = this.#versions.checkJoin(release);
    if (error !== undefined) {
      // After a restart, the version is that of an earlier entry until the machine has caught up. After a failed
      // migration, it may never catch up without this very member.
      const obstacle = `the leader is still replaying its log, and so far ${error}`;
      return phases.hasReached("checking") ? { error } : { obstacle };
    }
    // A leader that is copying or stalled may be waiting for this very change.
    if (phases.isReplaying && standing().name === "starting")
      return { obstacle: "the leader is still replaying its log" };
    const other = node
      .members()
      .find((member) => member.address === address && address !== "" && member.id !== replaces);
    if (other !== undefined) {
      return {
        error: `member ${other.id} has the address ${address}: give another, or take its place with replaces: ${other.id}`,
      };
    }
    if (!this.states.prepareJoin()) return { isDone: true };
    // The promotion may take as long as the snapshot does. Only a rejection comes at once.
    await Promise.race([node.addMember({ id, address }, { promote: !isReplacing }), node.catchUp()]);
    return {};
  }

  /** Makes a learner a voter once it has caught up. It takes the place of another member in one step, so that no voter is ever missing. */
  async #promote(id: NodeId, replaces: NodeId): Promise<void> {
    const { node } = this.#context;
    if (node.roles(id) !== MemberRole.LEARNER) return;
    const { index, members } = node.configuration();
    if (await this.states.haveOnlyState([replaces])) return;
    const target = members
      .filter((member) => member.id !== replaces)
      .map((member) => (member.id === id ? { ...member, roles: MemberRole.VOTER } : member));
    await node.reconfigure(target, { base: index }).catch((error: unknown) => {
      if (!(error instanceof NotCaughtUpError)) throw error;
    });
  }

  async #remove(id: NodeId): Promise<Response> {
    const { node } = this.#context;
    if (node.roles(id) !== 0) await node.removeMember(id);
    return { isDone: true };
  }
}
