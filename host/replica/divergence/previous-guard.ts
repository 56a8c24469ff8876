/**
 * `previous` must be the code that was deployed, with all that it imports. If a member that runs `previous` differs from one that runs the active
 * version as its own program, the former is wrong, whatever the majority says. But if the two have differed before,
 * either may be right, and only the operator can choose.
 *
 *   state     the member                                                                           next
 *   sound     serves                                                                               wrong
 *   wrong     applies nothing, and serves no calls. It still votes and keeps the log              healing, at its next start
 *   healing   waits for the state of a peer                                                        saving
 *   saving    replaces its snapshots and its log by a new snapshot                                 sound
 *
 * The record says "wrong" until the member is sound again.
 */

import { invariant } from "../../base/invariant.js";
import type { Facts } from "../../member/directory/replica-record.js";
import type { NodeId } from "../../traits/transport.js";
import type { PeerMonitor } from "../cluster/peer-monitor.js";
import type { ProgramStatus } from "../cluster/peer-status.js";
import type { Platforms } from "../cluster/platforms.js";
import { isOnlyMember, nameCommands, type ProgramContext } from "../context.js";
import type { StateReplacement } from "../copying/state-replacement.js";
import { disputesSkip } from "./skip-disputes.js";

type State = "sound" | "wrong" | "healing" | "saving";

const NEXT: Readonly<Record<State, State | undefined>> = {
  sound: "wrong",
  wrong: undefined,
  healing: "saving",
  saving: "sound",
};

export interface PreviousGuardOptions {
  readonly monitor: PeerMonitor;
  readonly replacement: StateReplacement;
  readonly platforms: Platforms;
  /** Whether an activation has begun that may still fail. Its version looks active meanwhile. */
  isActivating(): boolean;
  /** Called when the member has run a wrong `previous`, and must refuse all calls for this reason. */
  onWrong(reason: string): void;
  onHealed(): void;
}

export class PreviousGuard {
  /** Up to this index, earlier programs have computed the outcomes in this directory. */
  #since: number;
  #state: State;
  /** The peers from which this member was known to differ at its start, and has differed ever since. */
  #differedBefore: readonly NodeId[];

  constructor(
    private readonly context: ProgramContext,
    private readonly options: PreviousGuardOptions,
  ) {
    const { interpreter, machine, record } = context;
    const { differingPeers = [], hasWrongState, program } = record.facts;
    this.#since = program?.version === machine.version ? program.since : interpreter.reachedIndex;
    this.#state = hasWrongState === true ? "healing" : "sound";
    this.#differedBefore = hasWrongState === true ? [] : differingPeers;
  }

  /** Ignores outcomes from a wrong `previous`. The journal is never synced, so a power failure may bring them back. */
  open(): void {
    const { interpreter, record } = this.context;
    if (record.facts.wrongUpTo !== undefined) interpreter.journal.ignoreUpTo(record.facts.wrongUpTo);
  }

  get isCorrupt(): boolean {
    return this.#state === "wrong";
  }

  get isHealing(): boolean {
    return this.#state === "healing";
  }

  /** Why this member must neither serve nor lead; undefined if it may. */
  get fault(): string | undefined {
    if (this.#state === "sound") return undefined;
    const cause = `member ${this.context.id} has run a previous that is not the deployed program`;
    if (this.#state !== "wrong") return `${cause}, and waits for the state of another member`;
    return `${cause}, and serves no calls: restart it with the deployed program, or with a corrected previous`;
  }

  /** Why this member is not ready, although its state is sound: it could apply these commands only by copying the state of a peer. */
  get misfit(): string | undefined {
    const { id, interpreter, phases } = this.context;
    if (!phases.hasReached("checking") || this.previousSince === undefined || interpreter.versions.lacksCode)
      return undefined;
    const { active, machine } = interpreter.versions;
    const missing = active.commands.filter((name) => !Object.hasOwn(machine.commands, name));
    if (missing.length === 0) return undefined;
    return (
      `the previous of member ${id} lacks ${nameCommands(missing)}, which the cluster runs under version ${active.version}. ` +
      "Go back to the deployed program on this member, or give a copy of that program as previous"
    );
  }

  /** While this member runs `previous`, the index after which that code has computed its outcomes. */
  get previousSince(): number | undefined {
    const { machine, version } = this.context.interpreter.versions;
    return !this.#isDeployed && machine.version === version ? this.#since : undefined;
  }

  /** The index up to which this member's outcomes are the deployed program's: {@link ProgramStatus.deployedUpTo}. */
  get deployedUpTo(): number {
    if (this.#state !== "sound" || this.context.node.isCorrupt) return 0;
    return this.#isDeployed ? Number.POSITIVE_INFINITY : this.#since;
  }

  /** Starts the guard, once the settings have passed their checks and the state is loaded. */
  start(): void {
    const { machine, queue, record } = this.context;
    if ((record.facts.program?.version ?? 1) !== machine.version) this.#keepSince();
    if (this.#state === "healing") void queue.exclusively(() => this.heal());
  }

  /**
   * During a roll-out, the members that still run the active version as their own program, or else those that have run it the longest.
   * Otherwise none, and none during a tie-break.
   */
  deployedMembers(): NodeId[] {
    // A tie-break's losers report a `deployedUpTo` of 0. The winners would be trusted only because they have won.
    if (this.context.node.tieBreak !== undefined) return [];
    const { bundle, version } = this.context.interpreter.versions;
    const statuses = this.options.monitor.statuses();
    if (
      bundle !== undefined ||
      !statuses.some(([, status]) => status !== undefined && status.release.version > version)
    )
      return [];
    // A member that does not tell may still run it.
    const index = Math.max(1, ...statuses.map(([, status]) => status?.deployedUpTo ?? Number.POSITIVE_INFINITY));
    return statuses.flatMap(([member, status]) => (this.#ranDeployed(status, index) ? [member] : []));
  }

  /** Compares the commands that the member has missed, once it has caught up, and before a roll-out can go on. */
  async caughtUp(): Promise<void> {
    this.#reportMisfit();
    if (this.#ranPrevious(this.context.interpreter.changedAt)) await this.options.monitor.compareAll();
  }

  /** Decides whether a differing outcome shows a wrong `previous` here. `evidence` names the command. */
  outcomeDiffers(peer: NodeId, index: number, evidence: string): void {
    const status = this.options.monitor.statusOf(peer);
    if (this.#ranPrevious(index) && this.#ranDeployed(status, index)) this.#condemn([peer], evidence);
  }

  /** Notes an index at which the program's own version is active, unless an earlier one is known. */
  noteActivation(index: number): void {
    const { interpreter, machine, record } = this.context;
    const { version } = machine;
    if (interpreter.versions.version === version && (record.facts.activation?.version ?? 1) !== version)
      record.update({ activation: { version, index } }).catch(() => undefined);
  }

  /** Looks for signs of a wrong `previous`. Call this regularly, and when the leader changes. */
  check(): void {
    const { interpreter, node, record } = this.context;
    this.#differedBefore = this.#differedBefore.filter((peer) => record.facts.differingPeers?.includes(peer));
    if (!this.options.isActivating()) this.noteActivation(interpreter.index);
    this.#reportMisfit();
    const index = node.differedAt;
    if (index !== undefined && this.#ranPrevious(index))
      this.#condemn(this.deployedMembers(), `its state differs at index ${index}`);
  }

  /** Whether the program's own version is active, or any bundle. The record knows it before a replay has reached the activation. */
  get #isDeployed(): boolean {
    const { interpreter, machine, record } = this.context;
    if (interpreter.versions.bundle !== undefined || record.facts.bundles?.isAdopted === true) return true;
    return [1, interpreter.versions.version, record.facts.activation?.version].includes(machine.version);
  }

  #reportMisfit(): void {
    const message = this.misfit;
    this.context.notices.onChange(
      "previous",
      message === undefined ? undefined : { kind: "previous-differs", message },
    );
  }

  #ranPrevious(index: number): boolean {
    return index > (this.previousSince ?? Number.POSITIVE_INFINITY);
  }

  #ranDeployed(status: ProgramStatus | undefined, index: number): boolean {
    return status !== undefined && index <= status.deployedUpTo;
  }

  #enter(next: State): void {
    invariant(NEXT[this.#state] === next, `a member that is ${this.#state} may become ${next}`);
    this.#state = next;
  }

  /** @param witnesses the members that have run the deployed program, and from which this one differs */
  #condemn(witnesses: readonly NodeId[], evidence: string): void {
    if (witnesses.every((peer) => this.#differedBefore.includes(peer))) return;
    const { id, interpreter, notice, queue, record } = this.context;
    // A skip explains the difference too, and healing would drop the command that only this member has finished.
    const isDisputed = this.options.monitor
      .statuses()
      .some(([, status]) => status && disputesSkip(this.context, status));
    if (this.#state !== "sound" || isDisputed) return;
    this.#enter("wrong");
    queue.seal();
    // A write that fails is made up for by the next one.
    record.update({ hasWrongState: true }).catch(() => undefined);
    const message =
      `the previous of member ${id} is not version ${interpreter.versions.version} as it was deployed: ${evidence}. Member ${id} serves no ` +
      "calls, and no version is activated. Go back to the deployed program on this member, or give a previous with all that it imported " +
      `then, such as its schema. After that restart, it copies the state of another member${this.options.platforms.note()}`;
    notice({ kind: "previous-differs", message });
    this.options.onWrong(this.fault ?? message);
  }

  /** Replaces a state from a wrong `previous` by a peer's, before any entry. A member that is alone keeps its state. */
  async heal(): Promise<void> {
    const { interpreter } = this.context;
    if (this.#state !== "healing") return;
    await this.options.replacement.replaceWrong({
      cause: "its own comes from a previous that was not the deployed program",
      isLastState: () => isOnlyMember(this.context),
    });
    this.#since = interpreter.index;
    this.#keepSince({ wrongUpTo: this.#since });
    this.#enter("saving");
    void this.#save();
  }

  async #save(): Promise<void> {
    const { record, signal } = this.context;
    while ((await this.options.replacement.dropOldState()) === undefined) if (signal.aborted) return;
    // Without a digest, the same wrong outcome may also have had this member outvoted.
    record.update({ hasWrongState: undefined, isOutvoted: undefined }).catch(() => undefined);
    this.#enter("sound");
    this.options.onHealed();
  }

  /** Records the program's version, and the index since which it runs. The next write makes up for one that fails. */
  #keepSince(more: Pick<Facts, "wrongUpTo"> = {}): void {
    const { machine, record } = this.context;
    record.update({ ...more, program: { version: machine.version, since: this.#since } }).catch(() => undefined);
  }
}
