/**
 * The leader keeps the log in step with the members' programs. It founds the cluster, raises the cluster version, activates a version or a command
 * or a bundle when all members have it, and withdraws a command when a member no longer has it.
 *
 *   state        the leader                              takes commands                  next
 *   idle         waits for news of the members           yes                             rehearsing, activating
 *   rehearsing   has all members try the migration       no                              idle, activating
 *   activating   waits until its entry is applied        unless it follows a rehearsal   idle
 *
 * Each term begins idle. The leader holds commands so that a quick migration meets exactly the state that it was rehearsed on. If the members
 * need longer than one attempt, the later attempts let commands run.
 */

import { invariant } from "../../base/invariant.js";
import { sleep } from "../../base/runtime.js";
import { NotReadyError } from "../../node/errors.js";
import type { NodeId } from "../../traits/transport.js";
import type { ClusterClock } from "../cluster/cluster-clock.js";
import type { LeaderDuties } from "../cluster/leadership.js";
import type { PeerMonitor } from "../cluster/peer-monitor.js";
import type { ProgramStatus } from "../cluster/peer-status.js";
import { nameCommands, nameMembers, type ProgramContext, RESYNC_HINT } from "../context.js";
import { NO_CODE } from "../state/bundles.js";
import { ClusterVersion, drawRandomKey, NEWEST_CLUSTER_VERSION } from "../state/cluster-version.js";
import { encodeActivation, encodeClusterVersion } from "../state/entry.js";
import { type Activation, type MachineVersion, supports, versionOf } from "../state/versions.js";
import type { BundleGuard } from "./bundle-guard.js";
import { FinalComparison } from "./final-comparison.js";
import type { Rehearsals } from "./rehearsals.js";

export interface UpgradesOptions {
  readonly monitor: PeerMonitor;
  readonly rehearsals: Rehearsals;
  readonly bundles: BundleGuard | undefined;
  readonly clock: ClusterClock;
  propose(entry: Uint8Array, time?: number): Promise<void>;
}

type State =
  | { readonly name: "idle" }
  | { readonly name: "rehearsing" }
  | { readonly name: "activating"; readonly isRehearsed: boolean };

const IDLE: State = { name: "idle" };

export class Upgrades implements LeaderDuties {
  readonly #context: ProgramContext;
  readonly #options: UpgradesOptions;
  readonly #release: MachineVersion;
  readonly #comparison: FinalComparison;
  /** The leader's state, with the signal of the term that has set it. An earlier term's work may still be ending. */
  #latest: { readonly state: State; readonly term: AbortSignal } | undefined;
  /** The index for which the members were asked for a dry run, in an attempt that ended before they had finished. */
  #slowRehearsal: number | undefined;
  /** Whether a restored cluster must run under its backup's rules for now, because a member has no newer ones. */
  #keepsRestoredRules = false;

  constructor(context: ProgramContext, options: UpgradesOptions) {
    this.#context = context;
    this.#options = options;
    this.#release = versionOf(context.machine);
    this.#comparison = new FinalComparison(context, options.monitor);
  }

  get holdsCommands(): boolean {
    const state = this.#state;
    if (this.#context.interpreter.versions.bundle === NO_CODE || this.#hasRestoredRules) return true;
    return state.name === "rehearsing" || (state.name === "activating" && state.isRehearsed);
  }

  /**
   * Whether the state is still that of a backup with older rules than those of the release that has restored it. The
   * new cluster's first command gets that release's rules. Later rules come with an upgrade, which waits for all
   * members.
   */
  get #hasRestoredRules(): boolean {
    const { interpreter, record } = this.#context;
    const { restoredUnder = ClusterVersion.PINNED } = record.facts;
    if (interpreter.versions.clusterVersion >= restoredUnder || this.#keepsRestoredRules) return false;
    return interpreter.modifiedIndex <= (record.facts.restoredIndex ?? -1);
  }

  /** Whether the cluster runs this member's own release. */
  get isOwnActive(): boolean {
    const { release } = this.#context.interpreter;
    return release.version > 0 && supports(release, this.#release);
  }

  /** Why this member's release is not activated, if waiting will not help. Any member with that release may have found the reason. */
  get failure(): string | undefined {
    return this.#failedMember?.activationFailure;
  }

  /** Why this member's release is not activated, for callers: unlike {@link failure}, it quotes no private data. */
  get failureSummary(): string | undefined {
    const failed = this.#failedMember;
    return failed && (failed.migrationSummary ?? "its release is not activated, and metalraft status says why");
  }

  get #failedMember(): ProgramStatus | undefined {
    if (this.isOwnActive) return undefined;
    const statuses = this.#options.monitor.statuses().map(([, status]) => status);
    return statuses.find((each) => each?.activationFailure !== undefined && supports(each.release, this.#release));
  }

  /** Founds the cluster or withdraws commands, as a leader must do after catching up, before it counts as ready. */
  async prepare(signal: AbortSignal): Promise<void> {
    if (this.#hasRestoredRules) {
      await this.#raiseByMajority(signal);
      this.#keepsRestoredRules = true;
    }
    const { bundle, version } = this.#context.interpreter.versions;
    if (version === 0) await this.#found(signal);
    // Like a founding, this needs only a majority.
    else if (bundle === NO_CODE && version === this.#release.version) await this.#activate(this.#release, signal);
    else if (this.#context.peers().length === 0) await this.#step(signal);
    else await this.#withdraw(signal);
  }

  /** Keeps activating what all members have, for the rest of the leader's term. */
  async pursue(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#step(signal);
      await this.#options.monitor.news();
    }
  }

  /** On any member: gives a notice when an activation begins to wait, or waits for other members than before. */
  reportWait(): void {
    const { interpreter, node, notices, phases } = this.#context;
    const { active } = interpreter.versions;
    // Until the member has caught up, the activation may lie in the rest of its log.
    if (!phases.hasReached("checking") || active.version === 0 || node.status.leader === 0) return;
    const wanted = this.#releases().find((release) => !supports(active, release));
    const wait = wanted === undefined ? "" : this.#describeWait(active, wanted);
    notices.onChange("activation", wait === "" ? undefined : { kind: "upgrade-waits", message: wait });
  }

  reportActivation(before: MachineVersion, index: number): void {
    const { interpreter, notice } = this.#context;
    const { active } = interpreter.versions;
    if (!supports(before, active)) {
      notice({
        kind: "activated",
        message: `the cluster has activated ${nameChange(before, active)} at index ${index}`,
      });
    } else if (!supports(active, before)) {
      const message = `the cluster has withdrawn ${nameChange(active, before)}, which a member's program lacks: calls wait until all members have it`;
      notice({ kind: "commands-withdrawn", message });
    }
  }

  /** Marks the point of no return of an upgrade. A new cluster has had no earlier release. */
  reportRaise(index: number): void {
    const { interpreter, notice } = this.#context;
    const { clusterVersion, version } = interpreter.versions;
    if (version === 0) return;
    const result = "its members can no longer go back to an earlier release of metalraft";
    notice({
      kind: "activated",
      message: `the cluster has reached cluster version ${clusterVersion} at index ${index}: ${result}`,
    });
  }

  get #state(): State {
    return this.#latest?.term.aborted === false ? this.#latest.state : IDLE;
  }

  /** Does some work in a state, and is idle afterwards. */
  async #within(state: State, term: AbortSignal, work: () => Promise<void>): Promise<void> {
    term.throwIfAborted();
    const { name } = this.#state;
    invariant(name !== "activating", "only one activation is in flight");
    invariant(name !== "rehearsing" || state.name === "activating", "only one rehearsal is in flight");
    this.#latest = { state, term };
    try {
      await work();
    } finally {
      if (this.#latest?.term === term) this.#latest = undefined;
    }
  }

  /** Says what an activation waits for; "" if nothing holds it up. */
  #describeWait(active: MachineVersion, wanted: MachineVersion): string {
    const subject = `the activation of ${nameChange(active, wanted)} waits`;
    if (this.#isBarred(wanted)) {
      const fix =
        active.bundle === undefined ? "" : `. If the code is the cause, first fix it under version ${active.version}`;
      const hint = `go back to the deployed program, and if they still differ then, ${RESYNC_HINT}`;
      return `${subject}, because members differ: ${hint}${fix}`;
    }
    // A member that has the bundle is about to allow it, or says why it does not.
    const statuses = new Map(this.#options.monitor.statuses());
    const hasBundle = (member: NodeId) =>
      wanted.bundle !== undefined && statuses.get(member)?.release.bundle === wanted.bundle;
    const members = this.#awaited(wanted).filter((member) => !hasBundle(member));
    const isRefused = [...statuses.values()].some((status) => status?.bundleState === "refused");
    if (members.length === 0 || isRefused) return "";
    const hint =
      "this is normal until a deployment or rollback has reached every member. Remove any that is gone for good";
    return `${subject} for ${nameMembers(members)}: ${hint}`;
  }

  /** Founds the cluster with its first activation. */
  async #found(signal: AbortSignal): Promise<void> {
    const known = await this.#raiseByMajority(signal);
    const firstState = [...known].find(([, status]) => status.hasFirstState)?.[0];
    const { bundle: _, ...withoutBundle } = this.#release;
    const haveBundles = [...known.values()].every(({ release }) => release.bundle !== undefined);
    await this.#activate(
      haveBundles ? this.#release : withoutBundle,
      signal,
      firstState === undefined ? {} : { firstState },
    );
  }

  /**
   * Raises the cluster version of a new or restored cluster. That needs only a majority, so the members that are up decide.
   * @returns their statuses
   */
  async #raiseByMajority(signal: AbortSignal): Promise<Map<NodeId, ProgramStatus>> {
    const { heartbeat, interpreter, runtime } = this.#context;
    const { monitor } = this.#options;
    if (monitor.statuses().some(([, status]) => status === undefined))
      await Promise.race([monitor.round(), sleep(runtime, 2 * heartbeat, signal)]);
    const statuses = monitor.statuses();
    const known = new Map(statuses.flatMap(([member, status]) => (status ? [[member, status] as const] : [])));
    if (2 * known.size <= statuses.length) throw new NotReadyError();
    const common = commonClusterVersion([...known.values()]);
    if (common > interpreter.versions.clusterVersion) await this.#raise(common, signal);
    return known;
  }

  async #step(signal: AbortSignal): Promise<void> {
    const { monitor } = this.#options;
    await this.#withdraw(signal);
    await this.#options.bundles?.check();
    // A member may have gone back since its last status.
    if (this.#canRaise()) await monitor.round();
    if (this.#canRaise()) {
      await this.#raise(this.#commonClusterVersion(), signal);
      await this.#options.bundles?.check();
    }
    if (this.#canActivate() && this.#comparison.isDue) await this.#comparison.run(signal);
    if (this.#canActivate()) await monitor.round();
    if (this.#canActivate() && !this.#comparison.isDue) await this.#upgrade(signal);
  }

  async #withdraw(signal: AbortSignal): Promise<void> {
    const { bundle, codeDigest, commands, version } = this.#context.interpreter.versions.active;
    // Exact code has fixed commands.
    if ((bundle ?? codeDigest) !== undefined) return;
    const releases = this.#releases().filter((release) => release.version === version);
    const common = commands.filter((name) => releases.every((release) => release.commands.includes(name)));
    if (common.length < commands.length) await this.#activate({ version, commands: common }, signal);
  }

  async #upgrade(signal: AbortSignal): Promise<void> {
    const { interpreter, node } = this.#context;
    const { versions } = interpreter;
    const { version } = this.#release;
    if (version === versions.version || versions.clusterVersion < ClusterVersion.KEYS)
      return this.#activate(this.#release, signal);
    // Another leader may have shortened the log since the last attempt.
    const index = Math.min(this.#slowRehearsal ?? Number.POSITIVE_INFINITY, node.status.lastIndex);
    const attempt = async () => {
      const verdict = await this.#options.rehearsals.attempt({ version, index }, signal);
      this.#slowRehearsal = verdict === "behind" ? index : undefined;
      // A member may have joined, gone back or fallen silent during the rehearsal.
      if (verdict === "passed" && this.#canActivate()) await this.#activate(this.#release, signal);
    };
    await (this.#slowRehearsal === undefined ? this.#within({ name: "rehearsing" }, signal, attempt) : attempt());
  }

  #canRaise(): boolean {
    return this.#commonClusterVersion() > this.#context.interpreter.versions.clusterVersion;
  }

  #commonClusterVersion(): number {
    return commonClusterVersion(this.#options.monitor.statuses().map(([, status]) => status));
  }

  #canActivate(): boolean {
    if (supports(this.#context.interpreter.versions.active, this.#release)) return false;
    const isBackingOff = this.#options.monitor.statuses().some(([, status]) => status?.cannotMigrate === true);
    return !isBackingOff && !this.#isBarred(this.#release) && this.#awaited(this.#release).length === 0;
  }

  /** Whether members are known to differ. After the activation of a version, they could not go back to the program that is right. */
  #isBarred(wanted: MachineVersion): boolean {
    if (wanted.version === this.#context.interpreter.versions.version) return false;
    return this.#options.monitor.statuses().some(([, status]) => status?.seesDifference === true);
  }

  /** The members that hold an activation up. */
  #awaited(wanted: MachineVersion): NodeId[] {
    const isReady = (status: ProgramStatus | undefined) =>
      status !== undefined &&
      supports(status.release, wanted) &&
      (wanted.bundle === undefined || status.bundleState === "fit");
    return this.#options.monitor.statuses().flatMap(([member, status]) => (isReady(status) ? [] : [member]));
  }

  #releases(): MachineVersion[] {
    return this.#options.monitor.statuses().flatMap(([, status]) => status?.release ?? []);
  }

  #activate(release: MachineVersion, signal: AbortSignal, more: Partial<Activation> = {}): Promise<void> {
    const mayStep = more.firstState === undefined;
    const { versions } = this.#context.interpreter;
    const activation = versions.activationOf(release, mayStep);
    // `initial` and migrations read the entry's time, and the log's latest one may be days old.
    const time = this.#options.clock.now();
    if (time === undefined && release.version > versions.version) {
      this.#options.monitor.hurry();
      throw new NotReadyError();
    }
    const state = { name: "activating", isRehearsed: this.#state.name === "rehearsing" } as const;
    return this.#within(state, signal, () => this.#propose(encodeActivation({ ...activation, ...more }), signal, time));
  }

  #raise(clusterVersion: number, signal: AbortSignal): Promise<void> {
    const { runtime } = this.#context;
    if (clusterVersion < ClusterVersion.PINNED) return this.#propose(encodeClusterVersion(clusterVersion), signal);
    const randomKey = drawRandomKey(() => runtime.random());
    return this.#propose(encodeClusterVersion(clusterVersion, randomKey), signal);
  }

  async #propose(entry: Uint8Array, signal: AbortSignal, time?: number): Promise<void> {
    signal.throwIfAborted();
    await this.#options.propose(entry, time);
    await this.#context.queue.drained();
  }
}

/** The newest cluster version that this member and all the members with these statuses have. */
function commonClusterVersion(statuses: readonly (ProgramStatus | undefined)[]): number {
  const versions = statuses.map((status) => status?.release.clusterVersion ?? ClusterVersion.FIRST);
  return Math.min(NEWEST_CLUSTER_VERSION, ...versions);
}

/** The bundle, the version or the commands that one release has beyond another. */
function nameChange(from: MachineVersion, to: MachineVersion): string {
  const version = to.version === from.version ? undefined : `version ${to.version}`;
  if (to.bundle !== undefined) return `bundle ${to.bundle}${version === undefined ? "" : ` with ${version}`}`;
  if (version !== undefined) return version;
  return nameCommands(to.commands.filter((name) => !from.commands.includes(name)));
}
