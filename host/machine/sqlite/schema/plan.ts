/**
 * A list of migrations does not say which scripts a cluster has run as one, as activations of entry format 1 do. So
 * each script counts as a release of its own, until a failure shows that it was not. The plan then joins scripts for
 * another run. It depends only on the list and the rows, so all members arrive at the same plan.
 */

import type { Executable } from "../driver.js";
import { usesRows } from "./foreign-keys.js";
import { OrphanCheck } from "./orphans.js";
import { References } from "./references.js";

const JOIN_HINT = 'join the scripts of that release into its first one, and replace each of the others by "SELECT 1"';
const SIDE_EFFECTS = {
  cascade: "relies on ON DELETE or ON UPDATE of a foreign key",
  pragma: "leaves a pragma changed",
};

export class Plan {
  /** The SQL of the pending scripts that have come up so far, by number. */
  readonly pending = new Map<number, string>();
  /** The scripts that may act differently in one release with others, by number. */
  readonly sideEffects = new Map<number, keyof typeof SIDE_EFFECTS>();
  /** The number of the script that has begun last. */
  reached = 0;
  /** Why scripts could not be joined, and how the user can join them. */
  refusal: string | undefined;
  readonly #joinsNext = new Set<number>();

  joinsNext(number: number): boolean {
    return this.#joinsNext.has(number);
  }

  /** Joins the scripts from `first` to `last`. Returns whether that has changed the plan. */
  join(first: number, last: number): boolean {
    const { size } = this.#joinsNext;
    if (this.pending.has(first) && this.pending.has(last))
      for (let number = first; number < last; number++) this.#joinsNext.add(number);
    return this.#joinsNext.size > size;
  }

  /** Joins the script that has failed with the nearest earlier one whose side effect may be the cause. */
  joinBackwards(): boolean {
    return [...this.sideEffects.keys()].sort((a, b) => b - a).some((first) => this.join(first, this.reached));
  }

  /** Names the scripts whose result may depend on how they were released; undefined if there are none. */
  describeAmbiguity(): string | undefined {
    const sensitive = [...this.pending].filter(([, sql]) => usesRows(sql)).map(([number]) => number);
    const causes = [...this.sideEffects]
      .filter(([number, effect]) =>
        sensitive.some((other) => (effect === "pragma" ? other > number : other !== number)),
      )
      .map(([number, effect]) => `migration ${number} ${SIDE_EFFECTS[effect]}`);
    if (causes.length === 0) return undefined;
    return (
      `${causes.join(", and ")}. If this is a backup, and metalraft 1.0.0 once ran several of migrations ` +
      `${sensitive[0]} to ${sensitive.at(-1)} in one release, it may have left other rows. To get those, ${JOIN_HINT}`
    );
  }
}

/** Scripts that run as one: those that the plan has joined, and further ones for as long as orphans remain. */
export class JoinedScripts {
  readonly #check: OrphanCheck;
  readonly #references: References | undefined;

  /** @param checksParents false in a command, where SQLite's own check of the keys decides */
  constructor(
    private readonly db: Executable,
    private readonly plan: Plan,
    private readonly first: number,
    checksParents: boolean,
  ) {
    this.#check = new OrphanCheck(db);
    this.#references = checksParents ? new References(db) : undefined;
  }

  includes(number: number): boolean {
    return this.plan.joinsNext(number - 1) || this.#check.findNew(new OrphanCheck(this.db)) !== undefined;
  }

  /** Throws if a script has given a deleted row's dependents to another row. Only the user knows if that is right. */
  checkParents(number: number): void {
    const parent = this.#references?.findReusedKey();
    if (parent === undefined) return;
    this.plan.refusal =
      `if migrations ${this.first} to ${number} ran as one, a row of ${parent} would inherit the dependent rows of a ` +
      `deleted one. If metalraft 1.0.0 did run them in one release, ${JOIN_HINT}`;
    throw new Error(`migration ${number} reuses the value of a foreign key`);
  }
}
