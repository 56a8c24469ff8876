/** Puts together the parts that keep a replica's members equal while their programs change, and collects their findings into its standing. */

import { CATCHING_UP, STATE_DIFFERS } from "../member/readiness.js";
import type { NodeId } from "../traits/transport.js";
import { ApplyLag } from "./cluster/apply-lag.js";
import { ClusterClock } from "./cluster/cluster-clock.js";
import { HandOver } from "./cluster/hand-over.js";
import { PeerMonitor } from "./cluster/peer-monitor.js";
import type { ProgramStatus } from "./cluster/peer-status.js";
import { Platforms, platformOf } from "./cluster/platforms.js";
import type { ProgramContext } from "./context.js";
import { EarlierPrograms } from "./copying/earlier-programs.js";
import { StateReplacement } from "./copying/state-replacement.js";
import { EditDetector } from "./divergence/edit-detector.js";
import { PreviousGuard, type PreviousGuardOptions } from "./divergence/previous-guard.js";
import { Resync } from "./divergence/resync.js";
import { Verdicts } from "./divergence/verdicts.js";
import type { ProgressFile } from "./faulty-code/progress-file.js";
import { ReplayTracer } from "./faulty-code/replay-tracer.js";
import { SkipAgreement } from "./faulty-code/skip-agreement.js";
import { SkipExchange } from "./faulty-code/skip-exchange.js";
import { StuckHandlers } from "./faulty-code/stuck-handlers.js";
import type { ReplicaParts } from "./parts.js";
import { type Standing, standingOf } from "./standing.js";
import type { KeptBundles } from "./state/bundles.js";
import type { StallMonitor } from "./state/stall-monitor.js";
import { type MachineVersion, versionOf } from "./state/versions.js";
import { StateRecovery } from "./state-recovery.js";
import { BundleGuard, type BundleGuardOptions } from "./upgrades/bundle-guard.js";
import type { ExpectedSchemas } from "./upgrades/expected-schemas.js";
import { FailedActivations } from "./upgrades/failed-activations.js";
import { MissingNames } from "./upgrades/missing-names.js";
import { Rehearsals } from "./upgrades/rehearsals.js";
import { SchemaGuard } from "./upgrades/schema-guard.js";
import { StateChecks } from "./upgrades/state-checks.js";
import { Upgrades, type UpgradesOptions } from "./upgrades/upgrades.js";

export interface GuardsOptions
  extends Pick<UpgradesOptions, "propose">,
    Pick<BundleGuardOptions, "oldestBase" | "onFailure">,
    Pick<PreviousGuardOptions, "onWrong"> {
  /** Whether this member is added to a running cluster. */
  readonly joins: boolean;
  /** False with `compare: "never"`. */
  readonly compares: boolean;
  readonly files: Pick<ReplicaParts, "disk" | "writeBackup">;
  readonly stalls: StallMonitor;
  readonly kept: KeptBundles | undefined;
  readonly schemas: ExpectedSchemas | undefined;
  readonly progress: ProgressFile | undefined;
  /** Called after each check, when the member's standing may have changed. */
  onChecked(): void;
  onMigrationFailed(message: string): void;
}

export class ProgramGuards {
  readonly edits: EditDetector;
  readonly verdicts: Verdicts;
  readonly monitor: PeerMonitor;
  readonly upgrades: Upgrades;
  readonly recovery: StateRecovery;
  readonly resync: Resync;
  readonly earlierPrograms: EarlierPrograms;
  readonly previous: PreviousGuard;
  readonly bundles: BundleGuard | undefined;
  readonly stateChecks: StateChecks;
  readonly schema: SchemaGuard;
  readonly missingNames: MissingNames;
  readonly stuck: StuckHandlers;
  readonly tracer: ReplayTracer | undefined;
  readonly agreement: SkipAgreement;
  readonly rehearsals: Rehearsals;
  readonly failedActivations: FailedActivations;
  readonly replacement: StateReplacement;
  readonly #options: GuardsOptions;
  readonly #lag: ApplyLag;
  readonly #handOver: HandOver;
  readonly #platforms: Platforms;
  readonly #skips: SkipExchange;
  readonly #context: ProgramContext;
  readonly #clock: ClusterClock;
  readonly #release: MachineVersion;

  constructor(context: ProgramContext, options: GuardsOptions) {
    const monitor = new PeerMonitor(context, { ownStatus: () => this.#status() });
    const platforms = new Platforms(context);
    const replacement = new StateReplacement(context, monitor);
    this.#context = context;
    this.#release = versionOf(context.machine, context.runtime.maxClusterVersion);
    this.#clock = new ClusterClock(context);
    this.#options = options;
    this.#lag = new ApplyLag(context, monitor);
    this.#handOver = new HandOver(context, monitor);
    this.#platforms = platforms;
    this.monitor = monitor;
    this.replacement = replacement;
    this.stuck = new StuckHandlers(context, options.stalls, options.progress);
    this.tracer = options.progress && new ReplayTracer(context, options.progress, monitor);
    this.#skips = new SkipExchange(context, options.stalls, this.tracer);
    this.agreement = new SkipAgreement(context, monitor, replacement, options.stalls);
    this.stateChecks = new StateChecks(context);
    this.schema = new SchemaGuard(context, this.stateChecks, options.schemas);
    this.missingNames = new MissingNames(context);
    const agrees = () => monitor.compareAll().then(() => !this.seesDifference);
    const rehearsals = new Rehearsals(context, {
      agrees,
      comparesResults: () => options.compares && this.verdicts.isProven && context.peers().length > 0,
      schema: this.schema,
      onFailure: options.onMigrationFailed,
    });
    const isCopying = () => replacement.fault !== undefined;
    const failedActivations = new FailedActivations(context, monitor, rehearsals, isCopying);
    const isActivating = () => failedActivations.isUndecided;
    this.failedActivations = failedActivations;
    this.rehearsals = rehearsals;
    this.bundles =
      options.kept &&
      new BundleGuard(context, {
        ...options,
        isActivating,
        kept: options.kept,
        findSchemaGap: () => this.schema.findOwnGap(),
        checkMigrations: () => this.schema.checkOwnMigrations(),
        onChecked: () => void monitor.round(),
        snapshotSoon: () => void replacement.snapshotSoon(),
      });
    this.upgrades = new Upgrades(context, {
      monitor,
      rehearsals,
      clock: this.#clock,
      bundles: this.bundles,
      propose: options.propose,
    });
    this.previous = new PreviousGuard(context, {
      ...options,
      isActivating,
      monitor,
      platforms,
      replacement,
      onHealed: options.onChecked,
    });
    this.edits = new EditDetector(context, this.previous, platforms);
    this.verdicts = new Verdicts(context, monitor, this.edits, options.compares);
    this.resync = new Resync(context, monitor, replacement, this.edits, options.files, options.onChecked);
    this.recovery = new StateRecovery(context, { replacement, failedActivations, resync: this.resync, platforms });
    this.earlierPrograms = new EarlierPrograms(context, monitor, replacement, options.joins);
  }

  /** Opens all guards, as the phase "opening" begins. */
  open(): void {
    for (const part of [this.#skips, this.agreement, this.previous, this.schema, this.rehearsals, this.replacement])
      part.open();
    const subscribers = [this.#clock, this.#platforms, this.#skips, this.agreement, this.resync, this.edits];
    this.monitor.open([...subscribers, this.verdicts, this.rehearsals, this.#handOver, this.failedActivations]);
  }

  /** Heals a wrong state, or else prepares the replay. It runs in the machine's queue, before the first entry. */
  beforeEntries(): Promise<void> {
    return this.previous.isHealing ? this.previous.heal() : this.earlierPrograms.prepareReplay();
  }

  standing(): Standing {
    const { interpreter, node, phases } = this.#context;
    const { bundles, missingNames, previous, resync, schema, stuck } = this;
    // A corrupt member whose repair has begun is "copying" instead.
    const corruption = previous.isCorrupt ? previous.fault : resync.fault === undefined ? STATE_DIFFERS : undefined;
    const reasons = {
      wrong: node.isCorrupt ? corruption : undefined,
      copying: previous.fault ?? resync.fault ?? this.earlierPrograms.fault ?? this.replacement.fault,
      stalled: stuck.fault,
      starting: phases.hasReached("caught up") && interpreter.versions.version > 0 ? undefined : CATCHING_UP,
      misfit: bundles?.fault ?? previous.misfit ?? schema.fault ?? missingNames.fault,
      behind: this.#lag.fault,
    };
    return standingOf(reasons, this.#options.stalls.stalled?.kind === "command");
  }

  /**
   * Whether this member's state is known to be wrong. `RaftNode.isCorrupt` reports this, and the standing follows it.
   */
  isCorrupt(byComparison: boolean): boolean {
    return (byComparison && !this.resync.overrulesVerdict) || this.previous.isCorrupt || this.verdicts.isOutvoted;
  }

  /** Whether this member's snapshots may be wrong: its state is being replaced, or has only won a tie-break. */
  get withholdsState(): boolean {
    const { monitor, previous, resync } = this;
    // The successor of a lost source may need a snapshot to join. It then waits for a copy, as the others do.
    if (resync.fault !== undefined) return monitor.statusOf(resync.order.from) !== undefined;
    return previous.fault !== undefined || (this.#context.node.tieBreak !== undefined && !resync.overrulesVerdict);
  }

  /** Whether this member knows of members that differ. No version is activated then. */
  get seesDifference(): boolean {
    const { edits, previous, resync } = this;
    const isReplacing = (previous.fault ?? resync.fault) !== undefined;
    return edits.peersWithOtherOutcomes.length > 0 || this.verdicts.hasDifference || isReplacing;
  }

  /** Notes the result of a comparison of states. See `ComparisonPolicy.onResult`. */
  noteComparison(differing: readonly NodeId[], compared: readonly NodeId[]): void {
    this.edits.noteComparison(differing, compared);
    this.resync.noteComparison(compared);
    this.verdicts.noteComparison(differing, compared);
    // A leader that is wrong ends its work at once.
    this.#options.onChecked();
  }

  /** Starts the guards' regular checks, once the phase "loaded" has begun. */
  start(): void {
    this.previous.start();
    this.resync.check();
    void this.schema.check();
    void this.monitor.run(() => {
      // Many changes of the record are not awaited, so a write that has failed is repeated here.
      this.#context.record.durable().catch(() => undefined);
      this.#lag.check();
      this.check();
      this.#clock.check();
      this.rehearsals.forgetStale();
      this.agreement.forgetRemovedPeers();
      this.edits.forgetRemovedPeers();
      this.upgrades.reportWait();
      void this.bundles?.check();
      void this.schema.check();
    });
  }

  /** Acts on the standing. Call this regularly, and when the leader changes. */
  check(): void {
    this.previous.check();
    this.resync.check();
    this.verdicts.check();
    this.#handOver.check();
    this.#options.onChecked();
  }

  /** Checks this member's program against the cluster's. This is the work of the phase "checking". */
  async checkProgram(): Promise<void> {
    const { node, peers, record } = this.#context;
    if (peers().length > 0 && this.#options.compares) this.stateChecks.checkDigest();
    this.stateChecks.noteFields();
    this.agreement.reportIgnored();
    this.earlierPrograms.noteJoin();
    // The last run may have ended between a copy and its snapshot.
    const isUnsaved = node.status.snapshotIndex < (record.facts.copiedIndex ?? 0);
    if (isUnsaved && this.replacement.isIdle) void this.replacement.snapshotSoon();
    await Promise.all([this.schema.check(), this.previous.caughtUp(), this.bundles?.check()]);
  }

  /** The time for the leader's next commands; undefined if it must take none now. */
  stampTime(): number | undefined {
    if (this.upgrades.holdsCommands || !this.standing().appendsCommands) return undefined;
    const time = this.#clock.now();
    if (time === undefined) this.monitor.hurry();
    return time;
  }

  raised(index: number): void {
    if (index > this.#context.phases.logEnd) this.upgrades.reportRaise(index);
  }

  activated(before: MachineVersion, index: number): void {
    if (before.version > 0 && index > this.#context.phases.logEnd) this.upgrades.reportActivation(before, index);
    const { bundle, version } = this.#context.interpreter.versions;
    if (before.version > 0 && (before.version < version || before.bundle !== bundle)) this.stateChecks.checkFields();
    if (before.version === 0) this.verdicts.prove(before.clusterVersion);
    this.stateChecks.noteFields();
    if (before.version > 0 && before.version < version) this.failedActivations.notePass(index);
    this.previous.noteActivation(index);
    this.bundles?.activated();
    void this.schema.check();
    // A database that is older than the cluster cannot be rebuilt from the log, so it needs a snapshot.
    if (this.#context.interpreter.resumedAt === index) void this.replacement.snapshotSoon();
  }

  #status(): ProgramStatus {
    const { interpreter, node, queue, record } = this.#context;
    return {
      standing: this.standing().name,
      handedOverIn: this.#handOver.handedOverIn,
      appliedIndex: queue.appliedIndex(node.status.applied),
      ...this.agreement.status(),
      release: this.#release,
      code: this.edits.status(),
      // The source of a resync has loaded nothing, but its log may not reproduce its state either.
      resumedAt: Math.max(interpreter.resumedAt, Math.min(this.resync.settledAt, interpreter.index)),
      ...this.failedActivations.status(),
      lastMigration: this.earlierPrograms.lastMigration,
      skipped: record.facts.skipped,
      activationFailure: this.bundles?.refusal ?? this.rehearsals.failure?.message,
      migrationSummary: this.rehearsals.failure?.summary,
      hasFirstState: interpreter.hasFirstState,
      cannotMigrate: this.rehearsals.isBackingOff,
      bundleState: this.bundles?.state,
      deployedUpTo: this.previous.deployedUpTo,
      seesDifference: this.seesDifference,
      isProven: this.verdicts.isProven,
      tieBreak: node.tieBreak,
      platform: platformOf(this.#context),
      resync: this.resync.order,
      hasResyncCopy: this.resync.hasCopy,
      // Unlike `sendsState`, this lets the operator choose a corrupt member, or a member that is copying, as the source
      // of a resync.
      canSendState:
        (this.previous.fault ?? this.stuck.fault) === undefined &&
        !interpreter.versions.isMigratedEarly &&
        !this.earlierPrograms.lacksState,
    };
  }
}
