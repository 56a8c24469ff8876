/** A rule broken by one step of one node, found while the step is taken. */

import type { Report } from "../base/violation.js";

export class RuleBroken extends Error {
  override readonly name = "RuleBroken";
  constructor(
    readonly rule: string,
    readonly detail: string,
  ) {
    super(`${rule}: ${detail}`);
  }
}

/** The core breaks an assumption of the checker, so the search proves nothing. */
export class AssumptionBroken extends Error {
  override readonly name = "AssumptionBroken";
}

export const reportBroken: Report = (rule, detail) => {
  throw new RuleBroken(rule, detail);
};
