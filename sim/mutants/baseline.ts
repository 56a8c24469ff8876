/**
 * A catch counts only if the same check passes without the mutant. The hosts' test files take too long to run whole
 * for that, so only what has caught a mutant runs again, right after its first catch.
 */

import type { CheckName, HostCheck, HostSelection } from "./checks.js";
import type { Finding } from "./finding.js";
import type { HostMutant } from "./mutant.js";

/** A regular expression that matches the text. */
export const escaped = (text: string) => text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");

/** Thrown when a check fails without any mutant, so that it proves nothing. */
export class BaselineError extends Error {}

/** Throws a {@link BaselineError} unless the check has passed on the unchanged sources. */
export function requirePass(check: CheckName, { by, outcome }: Finding): void {
  if (outcome === "nothing") return;
  throw new BaselineError(`the check "${check}" fails without a mutant, so mend that first: ${by}`);
}

export class HostBaseline {
  /** The results on the unchanged sources: one for each kind of world, and for each test. */
  readonly #findings = new Map<string, Promise<Finding>>();

  constructor(private readonly checkUnchanged: (check: HostCheck, selection: HostSelection) => Promise<Finding>) {}

  /** Throws a {@link BaselineError} if the world or the test that has caught the mutant also fails without it. */
  async confirm({ replicas = false, servers = false }: HostMutant, { outcome, test }: Finding): Promise<void> {
    if (outcome !== "caught") return;
    const check = test === undefined ? "world" : "tests";
    const selection =
      test === undefined ? { replicas, servers, tests: [] } : { tests: [test.file], title: escaped(test.title) };
    const key = JSON.stringify(selection);
    const finding = this.#findings.get(key) ?? this.checkUnchanged(check, selection);
    this.#findings.set(key, finding);
    requirePass(check, await finding);
  }
}
