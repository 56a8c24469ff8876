/**
 * Divides the pending scripts of `migrations` into transactions (R56). Logs depend on the order of these attempts:
 *
 *   1. All scripts share one transaction (scripts.ts).
 *   2. If they need different settings of foreign keys, they take several. An existing database runs those on a copy.
 *   3. If a script fails, and may depend on its neighbours, it is joined with them (plan.ts), and all begins again.
 */

import { isError } from "../../../base/realms.js";
import type { StoreEnvironment, TransactionKind } from "../../machine.js";
import { isStoreFailure } from "../../store-errors.js";
import { UNFINISHED } from "../driver.js";
import type { Step as Entry } from "../transactions.js";
import { isAboutKeys, requiresKeysOff } from "./foreign-keys.js";
import { Plan } from "./plan.js";
import { Scripts } from "./scripts.js";
import type { Target } from "./target.js";

export const STEPWISE = new Set<TransactionKind>(["stepwise", "rehearsal", "bootstrap", "trial bootstrap"]);
const ALL = Number.POSITIVE_INFINITY;

/** Runs an entry whose kind is in {@link STEPWISE}. Each transaction calls `apply`, and picks its own scripts. */
export async function runStepwise(
  target: Target,
  entry: Entry,
  kind: TransactionKind,
  notice: StoreEnvironment["notice"],
): Promise<void> {
  if (kind === "bootstrap" || kind === "trial bootstrap") {
    await new StepwiseRun(target, { ...entry, index: UNFINISHED }).fill(kind === "trial bootstrap");
    return target.file.transactions.run(entry.index, () => undefined);
  }
  const run = new StepwiseRun(target, entry);
  if (kind === "rehearsal") return run.migrate(kind);
  await run.migrate("migration");
  const message = run.plan.describeAmbiguity();
  if (message !== undefined) notice?.({ kind: "migration-ambiguous", message });
}

class StepwiseRun {
  readonly plan = new Plan();
  /** The scripts of the latest transaction. */
  #latest: Scripts | undefined;
  /** The errors that all members get alike. No other error, such as one about the copy, may change the plan. */
  readonly #scriptErrors = new Set<unknown>();

  constructor(
    private readonly target: Target,
    private readonly entry: Entry,
  ) {}

  /** Migrates an existing database. A failure leaves it as it was. */
  migrate(kind: "migration" | "rehearsal"): Promise<void> {
    return this.#withJoins(() =>
      this.#transact(kind, 1, ALL).catch((error: unknown) => {
        const last = this.#latest?.splitAfter;
        if (last === undefined) throw error;
        return this.target.onCopy(kind === "migration", async () => {
          await this.#migratePart(1, last);
          while (this.#latest?.next !== undefined) await this.#migratePart(this.#latest.next.number, ALL);
        });
      }),
    );
  }

  /**
   * Fills a new database. Unless the first script needs the keys off, it is a command, because a cluster that began
   * with it has run it as `initial`.
   * @param isTrial whether each later script must pass as a migration. Otherwise, one that fails there is a command too
   */
  fill(isTrial: boolean): Promise<void> {
    return this.#withJoins(async () => {
      if (this.#latest !== undefined) await this.target.clear();
      // This runs no script, and only finds the first.
      await this.#transact("command", 1, 0);
      if (requiresKeysOff(this.#latest?.next?.sql ?? "")) await this.#fillPart(1, 1, isTrial);
      else await this.#transact("command", 1, 1);
      while (this.#latest?.next !== undefined) await this.#fillPart(this.#latest.next.number, ALL, isTrial);
    });
  }

  /** Commits as many of these scripts as can share a transaction. */
  #migratePart(first: number, last: number): Promise<void> {
    return this.#transact("migration", first, last).catch((error: unknown) => {
      const shorter = this.#latest?.splitAfter;
      if (shorter === undefined) throw error;
      return this.#migratePart(first, shorter);
    });
  }

  /** Like `#migratePart`, but also stops before a script that violates a key, which then gets a try as a command. */
  #fillPart(first: number, last: number, isTrial: boolean): Promise<void> {
    return this.#migratePart(first, last).catch((error: unknown) => {
      if (!isAboutKeys(error)) throw error;
      const failed = this.#latest?.step?.number ?? first;
      if (failed > first) return this.#fillPart(first, failed - 1, isTrial);
      if (isTrial) throw error;
      return this.#transact("command", first, first).catch((other) => Promise.reject(isOfStore(other) ? other : error));
    });
  }

  /** Repeats a run until it passes, or no more scripts can be joined. The run that came furthest gives the error. */
  async #withJoins(run: () => Promise<void>): Promise<void> {
    const { plan } = this;
    let furthest: { readonly step: number; readonly error: unknown } | undefined;
    for (;;) {
      try {
        return await run();
      } catch (error) {
        if (!this.#scriptErrors.has(error)) throw error;
        const step = this.#latest?.step?.number ?? 0;
        if (furthest === undefined || step > furthest.step) furthest = { step, error };
        const mayLeaveOrphans = isAboutKeys(error) || this.#latest?.cascading === step;
        if (!(mayLeaveOrphans && plan.join(step, step + 1)) && !plan.joinBackwards()) break;
      }
    }
    const { error } = furthest;
    const hint = plan.refusal ?? plan.describeAmbiguity();
    if (hint !== undefined && isError(error) && /constraint|foreign key/i.test(error.message))
      error.message += `. Note that ${hint}`;
    throw error;
  }

  #transact(kind: TransactionKind, first: number, last: number): Promise<void> {
    const { transactions, writer } = this.target.file;
    this.#latest = new Scripts(writer.raw, this.plan, first, last);
    return transactions.runScripts(this.entry, kind, this.#latest).catch((error: unknown) => {
      if (!isOfStore(error)) this.#scriptErrors.add(error);
      throw error;
    });
  }
}

/** Whether an error is this member's own. A `MigrationError` has it as its cause. */
function isOfStore(error: unknown): boolean {
  return isStoreFailure(error) || isStoreFailure(Object(error).cause);
}
