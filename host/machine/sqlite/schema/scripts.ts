/**
 * Runs scripts of the option `migrations` in one transaction, with the result that each has as a migration of its own
 * (migration.ts). If one transaction cannot give that result, it fails, and stepwise.ts decides what to try next.
 *
 *   attempt   foreign keys                 rule
 *   first     off                          no script may leave orphans
 *   second    on, for one script's sake    the keys must have no effect in the other scripts
 */

import { isStoreFailure } from "../../store-errors.js";
import { type Executable, selectNumber } from "../driver.js";
import { SavedSettings } from "../pragmas.js";
import { outline, splitScript } from "../sql-text.js";
import { checkDrops, requiresKeysOff, usesRows } from "./foreign-keys.js";
import { type LeftOrphans, OrphanCheck, orphanError } from "./orphans.js";
import { JoinedScripts, type Plan } from "./plan.js";

/** By the application's connection, the scripts of its open transaction. Without an entry, all scripts run as one. */
export const runningScripts = new WeakMap<object, Scripts>();

export interface Script {
  /** The position in the list, from 1. */
  readonly number: number;
  readonly sql: string;
  /** Executes the script's SQL, or a part of it. */
  exec(sql: string): void;
}

/** The unit that must leave no orphans: one script, or several that the plan has joined. */
interface Step {
  /** The number of its first script. */
  readonly number: number;
  /** The pragmas from before the step. */
  readonly settings: SavedSettings;
  readonly joined: JoinedScripts | undefined;
  /** Whether an earlier step has dropped a parent table, and left the rest of its rebuild to later ones. */
  isRebuilding: boolean;
  needsKeysOff: boolean;
}

export class Scripts {
  /** The step that has begun last. */
  step: Step | undefined;
  /** The orphans from before that step; undefined unless this is a migration with a connection that has keys on. */
  check: OrphanCheck | undefined;
  /** In the second attempt, the number of the step for whose sake foreign keys are on. */
  cascading: number | undefined;
  /** The number of the last script that can share this transaction, once a later one was refused. */
  splitAfter: number | undefined;
  /** The first script that is left to a later transaction. */
  next: Script | undefined;
  /** Whether rows or keys may have changed since {@link check} was made. */
  #needsScan = false;

  /** The transaction runs the steps from `first` to `last`. `db` has the driver's own methods. */
  constructor(
    private readonly db: Executable,
    private readonly plan: Plan,
    private readonly first: number,
    private readonly last: number,
  ) {}

  /** Begins an attempt. A second one has foreign keys on, for the step at which the first has failed. */
  begin(check: OrphanCheck | undefined): void {
    this.cascading = this.step?.number;
    this.step = undefined;
    this.next = undefined;
    this.check = check;
  }

  /** Whether this transaction runs the function `migrate` of a version that has no list, as `previous` may bring. */
  admitsFunction(version: number): boolean {
    this.#needsScan = true;
    return version >= this.first && this.next === undefined;
  }

  /** Takes each pending script in turn, and runs it if it belongs to this transaction. */
  run(script: Script): void {
    this.plan.pending.set(script.number, script.sql);
    if (script.number < this.first || this.next !== undefined) return;
    if (this.step?.joined?.includes(script.number)) this.#execute(this.step, script);
    else if (script.number > this.last) this.next = script;
    else this.#beginStep(script);
  }

  #beginStep(script: Script): void {
    const { check, db, plan, step: before } = this;
    const { number } = script;
    before?.settings.restorePragmas();
    const joined = plan.joinsNext(number) ? new JoinedScripts(db, plan, number, check !== undefined) : undefined;
    const step: Step = { number, settings: new SavedSettings(db), joined, isRebuilding: false, needsKeysOff: false };
    const orphans = before && this.#findOrphans();
    if (before && orphans && !before.isRebuilding && orphans.hasParentTable) {
      // A failure leads to the second attempt, in which the key's action runs. Otherwise this script gets its chance.
      const mayRepair = this.cascading === undefined && (before.needsKeysOff || !orphans.hasAction);
      if (!mayRepair || !orphans.areRemovedBy(() => this.#execute(step, script)))
        throw orphanError(orphans, before.needsKeysOff, before.number);
      this.step = step;
    } else {
      step.isRebuilding = orphans !== undefined;
      this.step = step;
      this.#execute(step, script);
    }
  }

  /** Finds the orphans that the steps so far have left. Without any, the next step gets a fresh {@link check}. */
  #findOrphans(): LeftOrphans | undefined {
    if (this.check === undefined) return undefined;
    const now = this.#needsScan ? new OrphanCheck(this.db) : this.check.withNewTables();
    const orphans = now.findLeftSince(this.check);
    this.#needsScan = orphans !== undefined;
    if (orphans === undefined) this.check = now;
    return orphans;
  }

  #execute(step: Step, script: Script): void {
    const { cascading } = this;
    const { number, sql } = script;
    this.plan.reached = number;
    this.#needsScan ||= usesRows(sql);
    step.needsKeysOff ||= step.isRebuilding || requiresKeysOff(sql);
    step.settings.save(sql);
    // A new database may run the script as a command, and its rebuild of a table must lose no rows there.
    if (this.check === undefined) checkDrops(this.db, sql);
    if (cascading === undefined || cascading === step.number) script.exec(sql);
    else if (step.needsKeysOff || !runsAsWithKeysOff(this.db, script)) {
      this.splitAfter = Math.max(step.number, cascading) - 1;
      throw new Error(`migration ${cascading} needs foreign keys, and cannot share a transaction with ${number}`);
    }
    if (usesRows(sql)) step.joined?.checkParents(number);
    if (cascading === step.number) this.plan.sideEffects.set(step.number, "cascade");
    else if (step.settings.haveChanged()) this.plan.sideEffects.set(step.number, "pragma");
  }
}

/**
 * Runs a script, although foreign keys are on. `total_changes()` counts the rows that their actions change, and
 * `changes()` does not.
 * @returns false if the keys may have had an effect
 */
function runsAsWithKeysOff(db: Executable, script: Script): boolean {
  const total = () => selectNumber(db, "SELECT total_changes()");
  try {
    return splitScript(script.sql).every((statement) => {
      const before = total();
      if (outline(statement) !== "") script.exec(statement);
      return [0, selectNumber(db, "SELECT changes()")].includes(total() - before);
    });
  } catch (error) {
    if (isStoreFailure(error)) throw error;
    return false;
  }
}
