/** The verdict of the linearizability checker as the detail of a violation. */

import type { Operation } from "../history.js";
import { checkLinearizable } from "./linearizability.js";

/** Why the operations are not linearizable, or not known to be; undefined if they are. */
export function describeNonLinearizable(operations: readonly Operation[]): string | undefined {
  const result = checkLinearizable(operations);
  if (result.verdict === "not linearizable") {
    return `no order of the operations explains the answers:\n${JSON.stringify(result.explanation, null, 1)}`;
  }
  if (result.verdict !== "unknown") return undefined;
  return `the search met a bound on keys ${result.undecided.map(({ key }) => key).join(", ")}`;
}
