/** Lets an interrupted mutation run continue. The file has a line of JSON for each mutant that has been caught. */

import { appendFileSync, existsSync, readFileSync } from "node:fs";
import type { Outcome } from "./report.js";

export class Journal {
  readonly #caught = new Map<string, Outcome>();

  /** @param file undefined for a run that keeps no journal */
  constructor(private readonly file: string | undefined) {
    const lines = file !== undefined && existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
    for (const line of lines.filter((text) => text !== "")) {
      const outcome = JSON.parse(line) as Outcome;
      this.#caught.set(outcome.name, outcome);
    }
  }

  /**
   * Returns the recorded outcome of a mutant, or else tests it. A survivor is not recorded, because the interruption
   * itself may have ended its checks.
   */
  async outcomeOf(name: string, test: () => Promise<Outcome>): Promise<Outcome> {
    const recorded = this.#caught.get(name);
    if (recorded !== undefined) return recorded;
    const outcome = await test();
    if (this.file !== undefined && outcome.caughtBy !== null) appendFileSync(this.file, `${JSON.stringify(outcome)}\n`);
    return outcome;
  }
}
