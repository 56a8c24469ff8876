/**
 * Decides whether this member's own bundle may be activated, and deletes the kept bundles that nothing needs any more.
 *
 *   state       the member                                                                  next
 *   unchecked   has not caught up, or has not looked at the state of the active release     fit, refused
 *   fit         lets the leader activate its bundle                                         unchecked, after an activation
 *   refused     has a bundle that does not suit the state, and serves with the active one   fit; unchecked, after an activation
 *
 * A bundle is stored before the member tells anybody of it. So the member has every bundle that is activated while it belongs to the cluster.
 */

import { reasonOf } from "../../base/fs-errors.js";
import { succeeds } from "../../base/runtime.js";
import type { Machine } from "../../machine/machine.js";
import type { BundleFacts, Facts } from "../../member/directory/replica-record.js";
import type { ProgramContext } from "../context.js";
import type { ReplicaParts } from "../parts.js";
import { type BundleCode, type BundleState, bundleNeededError, type KeptBundles, NO_CODE } from "../state/bundles.js";
import { ClusterVersion } from "../state/cluster-version.js";

/** With more kept bundles, a snapshot follows an activation. A quiet cluster would else replay all at each start. */
const MAX_KEPT_WITHOUT_SNAPSHOT = 4;

export interface BundleGuardOptions {
  readonly kept: KeptBundles;
  /** Names the tables and columns that the bundle expects, and that the database lacks. */
  findSchemaGap(): Promise<string | undefined>;
  /** Names the first of the bundle's migrations that differs from the one that has run. */
  checkMigrations(): Promise<string | undefined>;
  /** The index of the oldest snapshot that the node may fall back on; 0 if that is the start of the log. */
  oldestBase(): number;
  snapshotSoon(): void;
  /** Whether an activation has begun that may still fail. Its bundle looks active meanwhile. */
  isActivating(): boolean;
  /** Called when the bundle's state has changed, so that the peers should hear of it. */
  onChecked(): void;
  onFailure(error: Error): void;
}

/**
 * Records the bundle of a start, before the member tells anybody of it.
 * @throws if the cluster runs bundles, and the member has none
 */
export async function noteBundle({ bundle }: Machine, parts: ReplicaParts): Promise<BundleCode | undefined> {
  const { bundles: kept, development, join, record } = parts;
  const { bundles: facts, hasLog } = record.facts;
  if (bundle === undefined || kept === undefined) {
    if (facts?.isAdopted === true && development !== true) throw bundleNeededError();
    if (facts !== undefined) await record.update({ bundles: undefined });
    return undefined;
  }
  const { [bundle]: until, ...neededUntil } = facts?.neededUntil ?? {};
  // A new member's bundle is the active one, and says nothing about the code before the first bundle.
  const standIn = facts?.standIn ?? (join !== undefined && !hasLog ? NO_CODE : undefined);
  if (until !== undefined || standIn !== facts?.standIn)
    await record.update({ bundles: { ...facts, neededUntil, standIn } });
  return { ...kept, standIn };
}

export class BundleGuard {
  /** The last check of this member's bundle: the release that was active then, and the reason for any refusal. */
  #checked: { readonly release: string; readonly refusal: string | undefined } | undefined;
  /** The digests of the bundles that are still on the disk. */
  readonly #digests: Set<string>;

  constructor(
    private readonly context: ProgramContext,
    private readonly options: BundleGuardOptions,
  ) {
    this.#digests = new Set(options.kept.digests);
    for (const [digest, error] of options.kept.damaged ?? []) this.reportUnusable(digest, error);
  }

  reportUnusable(digest: string, error: unknown): void {
    const { id, notices } = this.context;
    const message = `member ${id} cannot run its copy of bundle ${digest}, and can do without it unless it is the active one: ${reasonOf(error)}`;
    notices.once({ kind: "bundle-damaged", message });
  }

  get state(): BundleState {
    if (this.#checked?.release !== this.#release) return "unchecked";
    return this.#checked.refusal === undefined ? "fit" : "refused";
  }

  /** Why this member's bundle is not activated. */
  get refusal(): string | undefined {
    return this.state === "refused" ? this.#checked?.refusal : undefined;
  }

  /** Why this member is not ready; undefined if it has the active bundle. */
  get fault(): string | undefined {
    if (this.context.interpreter.versions.bundle !== NO_CODE) return undefined;
    return "the restored state waits for the activation of a bundle. If that needs a migration, all members must be up";
  }

  /** Checks whether this member's bundle may be activated, and deletes unneeded bundles. Call this regularly. */
  async check(): Promise<void> {
    const { interpreter, phases, signal } = this.context;
    const { clusterVersion, version } = interpreter.versions;
    if (!phases.hasReached("checking") || version === 0 || interpreter.isAhead || signal.aborted) return;
    // From this cluster version on, no earlier release can run between two starts, and leave a stale stand-in in the record.
    if (this.state !== "fit" && clusterVersion >= ClusterVersion.BUNDLES) await this.#checkOwn();
    this.#expectCode();
    this.#collect();
  }

  /** Updates which bundles are needed, and deletes the others. Call this when an activation has been applied. */
  activated(): void {
    const { interpreter, phases, record } = this.context;
    const { [interpreter.versions.bundle ?? NO_CODE]: until, ...neededUntil } = record.facts.bundles?.neededUntil ?? {};
    // The leader had proposed it before this member was restarted with another one.
    if (until !== undefined && until <= interpreter.index) this.#keep({ neededUntil });
    if (!phases.hasReached("checking")) return;
    this.#collect();
    if (this.#digests.size > MAX_KEPT_WITHOUT_SNAPSHOT) this.options.snapshotSoon();
  }

  get #release(): string {
    const { bundle, version } = this.context.interpreter.versions;
    return `${version} ${bundle}`;
  }

  async #checkOwn(): Promise<void> {
    const { id, interpreter, machine, notices, record } = this.context;
    const release = this.#release;
    const problem = await this.#findProblem();
    const refusal = problem && `bundle ${machine.bundle} of member ${id} is not activated, because ${problem}`;
    notices.onChange("own bundle", refusal === undefined ? undefined : { kind: "bundle-refused", message: refusal });
    // This bundle has run the program's last entries, and must run them again whichever bundle comes next.
    if (interpreter.versions.bundle === undefined && record.facts.bundles?.standIn === undefined)
      this.#keep({ standIn: machine.bundle });
    // The next check tries again.
    const isDurable = await succeeds(record.durable());
    const before = this.state;
    if (isDurable) this.#checked = { release, refusal };
    if (this.state !== before) this.options.onChecked();
  }

  async #findProblem(): Promise<string | undefined> {
    const { interpreter, machine } = this.context;
    const { bundle, version } = interpreter.versions;
    if (machine.version < version) {
      const hint = machine.migrations ? `all ${version} migrations that have run` : `version ${version} or higher`;
      return `it has version ${machine.version}, and the state has version ${version}: deploy its code with ${hint}`;
    }
    const difference = await this.options.checkMigrations();
    if (difference !== undefined) return difference;
    // A rehearsal checks a higher version.
    if (machine.version > version || machine.bundle === bundle) return undefined;
    return this.options.findSchemaGap();
  }

  /** Requires the active bundle's code. A restored state and a lone member may wait for their own bundle instead. */
  #expectCode(): void {
    const { id, interpreter, machine, peers } = this.context;
    const { versions } = interpreter;
    const missing = versions.findMissingBundle();
    const mayWait = versions.bundle === NO_CODE || peers().length === 0;
    if (missing === undefined || (mayWait && this.refusal === undefined)) return;
    const hint = versions.bundle === undefined ? "without the option bundle" : "with the active bundle";
    const remedy = missing.isIntact
      ? ""
      : `. Start member ${id} once ${hint}, and only then with bundle ${machine.bundle}`;
    const message = `the cluster runs ${missing.description}${remedy}`;
    this.options.onFailure(new Error((mayWait ? this.refusal : undefined) ?? message));
  }

  /** Deletes the kept bundles that are not in use, once no snapshot from their time is left to replay from. */
  #collect(): void {
    const { interpreter, machine, record } = this.context;
    const { index, versions } = interpreter;
    if (interpreter.isAhead || this.options.isActivating()) return;
    const { isAdopted = false, neededUntil: before = {}, standIn } = record.facts.bundles ?? {};
    const inUse = [machine.bundle, versions.bundle ?? standIn];
    const base = this.options.oldestBase();
    const neededUntil: Record<string, number> = {};
    for (const digest of [...this.#digests].filter((each) => !inUse.includes(each))) {
      const until = before[digest] ?? index;
      if (base < until) neededUntil[digest] = until;
      else this.#delete(digest);
    }
    if (!isAdopted && versions.bundle !== undefined) this.#keep({ isAdopted: true });
    if (JSON.stringify(neededUntil) === JSON.stringify(before)) return;
    // Each release adds an entry, and a recovery needs none that its snapshots cover.
    const entries = Object.entries(record.facts.versionEntries ?? {}).filter(([at]) => Number(at) > base);
    this.#keep({ neededUntil }, { versionEntries: Object.fromEntries(entries) });
  }

  #delete(digest: string): void {
    const { id, notice } = this.context;
    this.#digests.delete(digest);
    try {
      this.options.kept.remove(digest);
    } catch (error) {
      notice({ kind: "bundle-damaged", message: `member ${id} cannot delete bundle ${digest}: ${reasonOf(error)}` });
    }
  }

  /** Stores facts about bundles in the member's record. A write that fails is made up for by the next one. */
  #keep(change: BundleFacts, more: Pick<Facts, "versionEntries"> = {}): void {
    const { record } = this.context;
    record.update({ ...more, bundles: { ...record.facts.bundles, ...change } }).catch(() => undefined);
  }
}
