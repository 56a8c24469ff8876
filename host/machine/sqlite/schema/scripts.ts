/**
 * Runs several scripts of the option `migrations` with the result that each has as a migration of its own
 * (migration.ts).
 *
 * A transaction has one setting of foreign keys. With the keys off, it is enough to look for orphans after each script.
 * If a script needs them on, the other scripts may share its transaction only as long as the keys do nothing in them.
 * Otherwise the list must be split: an existing database refuses it, and a new one takes several transactions.
 */

import { describeError } from "../../../base/fs-errors.js";
import { isStoreFailure } from "../../store-errors.js";
import { type Executable, selectNumber } from "../driver.js";
import { SavedSettings } from "../pragmas.js";
import { outline, splitScript } from "../sql-text.js";
import { checkDrops, DROPS_TABLE, KEYS_OFF } from "./foreign-keys.js";
import { OrphanCheck, orphanError } from "./orphans.js";

/**
 * By the application's connection, the scripts of its open transaction. Without an entry, all pending scripts run as
 * one, as in 1.0.0.
 */
export const runningScripts = new WeakMap<object, Scripts>();

/** The migration scripts of one transaction. Their numbers begin at 1. */
export class Scripts {
  /** The number of the script that has begun last; 0 before the first. */
  current = 0;
  needsKeysOff = false;
  /**
   * The orphans from before the current script; undefined unless this is a migration of a database with foreign keys.
   */
  check: OrphanCheck | undefined;
  /** The number of the last script that can share this transaction, once a later one was refused. */
  splitAfter: number | undefined;
  /** The SQL of the first script that is left to a later transaction. */
  next: string | undefined;
  /** The number of the script for whose sake foreign keys are on. */
  #cascading: number | undefined;
  /** Whether an earlier script has dropped a parent table, and left the rest of its rebuild to later ones. */
  #isRebuilding = false;
  #settings: SavedSettings | undefined;

  /** @param db the driver's own methods */
  constructor(
    private readonly db: Executable,
    private readonly first = 1,
    private readonly last = Number.POSITIVE_INFINITY,
  ) {}

  /** Begins an attempt. A second one has foreign keys on, for the script at which the first has failed. */
  begin(check: OrphanCheck | undefined): void {
    this.#cascading = this.current || undefined;
    this.current = 0;
    this.check = check;
    this.#isRebuilding = false;
    this.#settings = undefined;
  }

  run(number: number, sql: string, exec: (sql: string) => void): void {
    if (number > this.last) this.next ??= sql;
    if (number < this.first || number > this.last) return;
    this.#settings?.restorePragmas();
    this.#settings = new SavedSettings(this.db);
    this.#settings.save(sql);
    const hasRun = this.current > 0 && this.#endScript(() => exec(sql));
    this.current = number;
    this.needsKeysOff = this.#isRebuilding || requiresKeysOff(sql);
    if (hasRun) return;
    const cascading = this.#cascading ?? number;
    if (cascading === number) {
      // A new database may run the script as a command, and its rebuild of a table must lose no rows there.
      if (this.check === undefined) checkDrops(this.db, sql);
      exec(sql);
    } else if (this.needsKeysOff || !this.#runsWithoutKeys(sql, exec)) {
      this.splitAfter = Math.max(number, cascading) - 1;
      throw new Error(
        `migration ${cascading} relies on ON DELETE or ON UPDATE of a foreign key, so it cannot share a transaction ` +
          `with migration ${number}: deploy a release whose list ends with migration ${this.splitAfter} first`,
      );
    }
  }

  /**
   * Checks the current script for orphans. If they rule it out as a release of its own, it may have shared a release of
   * 1.0.0 with the next script, which removes them. That script must leave the parents' keys alone, or a new row could
   * inherit a deleted row's dependents.
   * @returns whether the next script has run
   */
  #endScript(runNext: () => void): boolean {
    if (this.check === undefined) return false;
    const next = new OrphanCheck(this.db);
    const orphans = this.check.findNew(next);
    this.#isRebuilding = orphans !== undefined && (this.#isRebuilding || !next.hasTable(orphans.parent));
    if (orphans === undefined) this.check = next;
    if (orphans === undefined || this.#isRebuilding) return false;
    try {
      if (this.#cascading === undefined && (this.needsKeysOff || !orphans.hasAction)) {
        const keys = next.readParentKeys(this.check);
        runNext();
        if (this.check.findNew() === undefined && next.readParentKeys(this.check) === keys) return true;
      }
    } catch (error) {
      if (isStoreFailure(error)) throw error;
    }
    throw orphanError(orphans, this.needsKeysOff, this.current);
  }

  /**
   * Runs a script, although foreign keys are on. `total_changes()` counts the rows that their actions change, and
   * `changes()` does not.
   * @returns false if the keys may have had an effect
   */
  #runsWithoutKeys(sql: string, exec: (sql: string) => void): boolean {
    const total = () => selectNumber(this.db, "SELECT total_changes()");
    try {
      return splitScript(sql).every((statement) => {
        const before = total();
        if (outline(statement) !== "") exec(statement);
        return [0, selectNumber(this.db, "SELECT changes()")].includes(total() - before);
      });
    } catch (error) {
      if (isAboutKeys(error)) return false;
      throw error;
    }
  }
}

/**
 * Fills a new database, in as many transactions as its scripts need. The first transaction runs no script, and only
 * finds the first one. Unless that script needs the keys off, it is a command, because a cluster that began with it has
 * run it as `initial`.
 * @param isTrial whether each script must pass as a migration. Otherwise, one that fails there gets foreign keys, as in
 * 1.0.0
 */
export async function bootstrap(
  db: Executable,
  transact: (kind: "command" | "migration", scripts: Scripts) => Promise<void>,
  isTrial: boolean,
): Promise<void> {
  let scripts = new Scripts(db, 1, 0);
  await transact("command", scripts);
  for (let [first, last, sql] = [1, 1, scripts.next]; sql !== undefined; ) {
    const kind = first === 1 && !requiresKeysOff(sql) ? "command" : "migration";
    try {
      scripts = new Scripts(db, first, last);
      await transact(kind, scripts);
    } catch (error) {
      if (kind === "command" || !isAboutKeys(error)) throw error;
      last = scripts.splitAfter ?? scripts.current - 1;
      if (last >= first) continue;
      if (isTrial) throw error;
      last = first;
      scripts = new Scripts(db, first, last);
      await transact("command", scripts).catch((other) => Promise.reject(isStoreFailure(other) ? other : error));
    }
    [first, last, sql] = [last + 1, Number.POSITIVE_INFINITY, scripts.next];
  }
}

export function requiresKeysOff(sql: string): boolean {
  return DROPS_TABLE.test(sql) || KEYS_OFF.test(sql);
}

export function isAboutKeys(error: unknown): boolean {
  return !isStoreFailure(error) && /foreign key|REFERENCES column/i.test(describeError(error));
}
