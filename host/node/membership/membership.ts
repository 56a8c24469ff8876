/** Membership operations for administration. Each says what it changes, and consists of one or two configuration
 * changes. */

import { expectNumber, expectObject, expectTime, kindOf } from "../../base/checks.js";
import { warnOfUnknownOptions } from "../../base/warning.js";
import { MemberRole, ReadKind, Role, StatusCode } from "../../core/abi.js";
import type { ConfigurationInfo, MemberInfo } from "../../core/configuration.js";
import type { NodeId } from "../../traits/transport.js";
import type { NodeContext } from "../context.js";
import {
  BadChangeError,
  ChangePendingError,
  NoQuorumError,
  NotCaughtUpError,
  NotLeaderError,
  UnknownNodeError,
} from "../errors.js";
import { progressOf } from "../peers.js";
import type { Runtime } from "../runtime.js";
import { isVoter, planChange, withLearners } from "./change-plan.js";
import type { Changes } from "./changes.js";

/** The options that all membership changes share. */
export interface ChangeOptions {
  /** How long the change may take, in ms; the node's `changeTimeout` unless stated. Afterwards its outcome is unknown. */
  readonly timeout?: number;
}

/** The options of a membership change that may remove a voter. */
export interface RemovalOptions extends ChangeOptions {
  /** Removes a voter even if no majority of the remaining ones responds. The cluster then makes no progress until
   * enough of them are back. Default false. */
  readonly force?: boolean;
}

/** The options of a membership change that may add and remove several members at once. */
export interface ReconfigureOptions extends RemovalOptions {
  /** "auto" (the default) uses a joint configuration if the voters differ by more than one, "always" in every case. */
  readonly joint?: "auto" | "always";
  /** How long to wait for new voters to catch up, in ms. Nodes that are not members yet become learners meanwhile. With
   * 0, the default, a new voter that has not caught up is refused. */
  readonly catchUp?: number;
  /** The index of the configuration from which the new members were derived. If another change comes first, this one is
   * refused, because it would undo that. By default, any configuration is replaced. */
  readonly base?: number;
}

/** A future member. */
export interface NewMember {
  readonly id: NodeId;
  readonly address?: string;
  readonly priority?: number;
  /** Whether the member is a witness, which stores terms but no payloads, and never leads. */
  readonly witness?: boolean;
}

export class Membership {
  readonly #context: NodeContext;
  readonly #changes: Changes;
  readonly #timeout: number;
  readonly #runtime: Runtime;

  /** @param timeout of a change in ms, if the call gives none */
  constructor(context: NodeContext, changes: Changes, timeout: number, runtime: Runtime) {
    this.#context = context;
    this.#changes = changes;
    this.#timeout = timeout;
    this.#runtime = runtime;
  }

  /** Changes any set of members to any other. */
  async reconfigure(target: readonly MemberInfo[], options: ReconfigureOptions = {}): Promise<void> {
    const { catchUp = 0, force = false, joint = "auto", timeout = this.#timeout } = options;
    if (!Array.isArray(target)) throw new TypeError(`the new members are ${kindOf(target)}: give an array`);
    expectTime("catchUp", catchUp);
    if (options.base !== undefined) expectNumber("base", options.base);
    const deadline = this.#context.now() + catchUp;
    let { base } = options;
    const learners = catchUp > 0 ? withLearners(this.#present(base), target) : undefined;
    if (learners !== undefined) {
      const index = await this.#changes.submit({ members: learners, flags: 0 }, timeout);
      if (base !== undefined) base = index;
    }
    if (!force) await this.#hearFrom(target);
    for (;;) {
      try {
        await this.#changes.submit(planChange(this.#present(base), target, joint), timeout, undefined, force);
        return;
      } catch (error) {
        if (!(error instanceof NotCaughtUpError) || this.#context.now() >= deadline) throw error;
      }
      await this.#pause();
    }
  }

  /** Adds a learner. With `promote`, the leader makes it a voter once it holds the log, and the promise resolves
   * then. */
  async add(member: NewMember, options: ChangeOptions & { readonly promote?: boolean } = {}): Promise<void> {
    checkNew(member);
    const { members } = this.#present();
    if (members.some(({ id }) => id === member.id)) {
      throw new BadChangeError(`node ${member.id} is already a member: an id is never used twice`);
    }
    const promote = options.promote ?? false;
    const roles = MemberRole.LEARNER | witnessRole(member) | (promote ? MemberRole.PROMOTE : 0);
    const learner = { ...rowOf(member), roles };
    const timeout = options.timeout ?? this.#timeout;
    await this.#changes.submit({ members: [...members, learner], flags: 0 }, timeout, promote ? member.id : undefined);
  }

  /** Removes any member, even the leader, which then steps down. */
  async remove(id: NodeId, options: RemovalOptions = {}): Promise<void> {
    this.#find(id);
    const target = this.#present().members.filter((member) => member.id !== id);
    await this.reconfigure(target, { ...options, base: this.#context.core.configurationIndex });
  }

  /**
   * Replaces a voter that is dead or is to be removed. The new one catches up first, and then both change in one step,
   * so that the cluster never lacks a voter.
   */
  async replace(
    dead: NodeId,
    by: NewMember,
    options: ChangeOptions & { readonly catchUp?: number } = {},
  ): Promise<void> {
    checkNew(by);
    const { roles } = this.#find(dead);
    const { members } = this.#present();
    // An earlier call that got no further than that has left it as a learner.
    const known = members.find(({ id }) => id === by.id);
    if (known !== undefined && (isVoter(known) || known.id === dead)) {
      throw new BadChangeError(
        `node ${by.id} is already a member: give the id of another node, or remove node ${dead}`,
      );
    }
    const kind = roles & ~(MemberRole.WITNESS | MemberRole.PROMOTE);
    const target: MemberInfo[] = members.filter(({ id }) => id !== dead && id !== by.id);
    const { catchUp = this.#timeout, ...rest } = options;
    target.push({ ...rowOf(by, known), roles: kind | witnessRole(by) });
    await this.reconfigure(target, { ...rest, catchUp, base: this.#context.core.configurationIndex });
  }

  /** Makes a learner a voter: at once, or with `wait` as soon as it holds the log. */
  async promote(id: NodeId, options: ChangeOptions & { readonly wait?: boolean } = {}): Promise<void> {
    const { roles } = this.#find(id);
    if ((roles & MemberRole.LEARNER) === 0) throw new BadChangeError(`node ${id} is not a learner`);
    const wait = options.wait ?? false;
    const kind = wait ? MemberRole.LEARNER | MemberRole.PROMOTE : MemberRole.VOTER;
    const members = this.#with(id, { roles: kind | (roles & MemberRole.WITNESS) });
    await this.#changes.submit({ members, flags: 0 }, options.timeout ?? this.#timeout, wait ? id : undefined);
  }

  /** Gives a member another address or priority. */
  async update(
    id: NodeId,
    change: { readonly address?: string; readonly priority?: number },
    options: ChangeOptions = {},
  ): Promise<void> {
    this.#find(id);
    await this.#changes.submit({ members: this.#with(id, change), flags: 0 }, options.timeout ?? this.#timeout);
  }

  /**
   * Before a voter leaves, makes sure that a majority of the remaining ones responds. For the core, a member that has
   * just died is still in contact for an election timeout.
   * @throws {NoQuorumError}
   */
  async #hearFrom(target: readonly MemberInfo[]): Promise<void> {
    const staying = target.filter(isVoter).map(({ id }) => id);
    const leaves = this.#present().members.some((member) => isVoter(member) && !staying.includes(member.id));
    // If nobody remains, the core refuses the change.
    if (!leaves || staying.length === 0) return;
    const { core, id: self } = this.#context;
    const began = this.#context.now();
    // This starts a round of heartbeats at once.
    if (this.#context.input(() => core.read(began, ReadKind.INDEX)) !== StatusCode.OK) return;
    for (let pause = 1; ; pause = Math.min(2 * pause, core.plan.heartbeat)) {
      const now = this.#context.now();
      const progress = progressOf(core, now);
      // If it is not a member yet, the core decides.
      const responds = (id: NodeId) => id === self || (progress.get(id)?.silentFor ?? 0) <= now - began;
      if (2 * staying.filter(responds).length > staying.length || core.role !== Role.LEADER) return;
      if (now - began >= core.plan.electionTimeout) throw new NoQuorumError();
      await new Promise<void>((resolve) => void this.#runtime.after(pause, resolve));
    }
  }

  /**
   * The configuration in effect, which a leader may change.
   * @param base the index that it must have
   */
  #present(base?: number): ConfigurationInfo {
    const { core } = this.#context;
    if (core.role !== Role.LEADER) throw new NotLeaderError(core.leader);
    const { configuration } = this.#changes;
    if (configuration.joint || this.#changes.isPending) throw new ChangePendingError();
    if (base !== undefined && base !== core.configurationIndex) throw new ChangePendingError("superseded");
    return configuration;
  }

  #find(id: NodeId): Required<MemberInfo> {
    expectNumber("the member's id", id);
    const member = this.#present().members.find((each) => each.id === id);
    if (member === undefined) throw new UnknownNodeError(`node ${id} is not a member`);
    return member;
  }

  #with(id: NodeId, change: Partial<MemberInfo>): MemberInfo[] {
    return this.#present().members.map((member) => (member.id === id ? { ...member, ...change } : member));
  }

  /** Waits for one heartbeat interval, in which followers report their progress. */
  #pause(): Promise<void> {
    return new Promise((resolve) => void this.#runtime.after(this.#context.core.plan.heartbeat, resolve));
  }
}

function checkNew(member: NewMember): void {
  expectObject("the new member", member);
  expectNumber("the new member's id", member.id);
  warnOfUnknownOptions("the new member", member, ["id", "address", "priority", "witness"]);
}

function witnessRole({ witness }: NewMember): number {
  return witness === true ? MemberRole.WITNESS : 0;
}

/** @param known the member's present row, if the configuration has one */
function rowOf({ address, id, priority }: NewMember, known?: MemberInfo): MemberInfo {
  return { id, address: address ?? known?.address ?? "", priority: priority ?? known?.priority ?? 0 };
}
