/** Lets an interrupted mutation run continue. The file has a line of JSON for each mutant whose outcome is final. */

import { appendFileSync, existsSync, readFileSync } from "node:fs";

export class Journal<Outcome extends { readonly name: string }> {
  readonly #recorded = new Map<string, Outcome>();

  /** @param file undefined for a run that keeps no journal */
  constructor(
    private readonly file: string | undefined,
    private readonly isFinal: (outcome: Outcome) => boolean,
  ) {
    const lines = file !== undefined && existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
    for (const line of lines.filter((text) => text !== "")) {
      const outcome = JSON.parse(line) as Outcome;
      this.#recorded.set(outcome.name, outcome);
    }
  }

  /** Returns the recorded outcome of a mutant, or else tests it. */
  async outcomeOf(name: string, test: () => Promise<Outcome>): Promise<Outcome> {
    const recorded = this.#recorded.get(name);
    if (recorded !== undefined) return recorded;
    const outcome = await test();
    if (this.file !== undefined && this.isFinal(outcome)) appendFileSync(this.file, `${JSON.stringify(outcome)}\n`);
    return outcome;
  }
}
