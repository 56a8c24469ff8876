/**
 * Finds the read that makes members disagree. Code may read much that has no effect, such as the time of a log line. So the run is repeated
 * with members that differ in nothing, then in one aspect, and then only at one place in the code.
 */

import { inspect } from "node:util";
import { isBytes } from "../../../host/base/checks.js";
import type { Aspect, Read } from "../environment/environment.js";
import { framesOf } from "../environment/frames.js";
import type { Simulation } from "../options.js";
import type { Finding } from "./finding.js";
import { hintOfReads } from "./unchecked-reads.js";

export const DISAGREEMENTS = ["agreement", "digests"];
/** The most places in the code that are tried as the cause of a disagreement. Each takes a replay. */
const MAX_PLACES = 16;
/** The shortest read value that is searched for in a state. A shorter one could be there by chance. */
const MIN_DISTINCT_LENGTH = 7;

const PINNED_IN_BUNDLES = /^(Date\.now|(new )?Date|Math\.random|crypto\.randomUUID|Intl\.DateTimeFormat's format)\(\)$/;
const BUNDLE_HINT =
  "\n  This call is safe in a command of a bundle, outside its external packages. To test a bundle, give the option bundle.";

const HINTS: Readonly<Record<Aspect, string>> = {
  clock: "use context.now, or pass the time in the input",
  random: "use context.random(), or pass the value in the input",
  process: "pass the value in the input",
  timeZone: "use UTC, or pass the local time in the input",
  locale: "leave the formatting to the caller, or name a locale in a query",
  rowOrder: "add an ORDER BY that leaves no ties",
};

/** Replays a run to find the read that made members disagree. Returns the finding, with that cause if any. */
export async function findCause(
  simulation: Simulation,
  finding: Finding,
  replay: (experiment: Simulation) => Promise<{ readonly finding: Finding | undefined }>,
): Promise<Finding> {
  if (!DISAGREEMENTS.includes(finding.rule)) return finding;
  const disagrees = async (varies: (read: Read) => boolean) =>
    (await replay({ ...simulation, varies })).finding?.rule === finding.rule;
  const places = new Map<string, Read>();
  const collect = (read: Read) => {
    places.set(placeOf(read), read);
    return false;
  };
  if (await disagrees(collect)) return { ...finding, text: finding.text + hintOfReads(simulation.coverage.reads) };
  const reads = [...places.values()].reverse();
  for (const aspect of new Set(reads.map((read) => read.aspect))) {
    if (!(await disagrees((read) => read.aspect === aspect))) continue;
    const suspects = reads.filter((read) => read.aspect === aspect);
    for (const suspect of suspects.slice(0, MAX_PLACES))
      if (await disagrees((read) => placeOf(read) === placeOf(suspect))) return blame(suspect, finding);
    return blame(suspects[0] as Read, finding);
  }
  return finding;
}

/** Checks that a durable store holds no value that came from a read. Its view may be missing, or hide a part. */
export function checkStoredReads(reads: readonly Read[], contents: unknown): Finding | undefined {
  const read = findValue(reads, contents);
  return read && blame(read, { text: "\n  The store holds the value." });
}

/** The first read whose value occurs in the text of some data. */
function findValue(reads: readonly Read[], data: unknown): Read | undefined {
  const distinct = reads.filter(({ value = "" }) => String(value).length >= MIN_DISTINCT_LENGTH);
  if (distinct.length === 0) return undefined;
  const text =
    typeof data === "string" ? data : inspect(data, { depth: null, maxArrayLength: null, maxStringLength: null });
  // A number may also be a part of a longer one.
  const holds = (form: string) =>
    text.includes(form) && new RegExp(`(?<!\\d)${form.replace(/\W/g, "\\$&")}(?!\\d)`).test(text);
  const formsOf = ({ aspect, value }: Read) => {
    if (isBytes(value)) return [Buffer.from(value).toString("hex")];
    return aspect === "clock" ? [String(value), new Date(Number(value)).toISOString()] : [String(value)];
  };
  return distinct.find((each) => formsOf(each).some((form) => holds(form)));
}

export function placeOf({ caller, source, trace }: Read): string {
  return `${caller} ${source}${framesOf(trace)}`;
}

/** Makes the finding that names a read as the cause. It replaces the first line of the given finding. */
export function blame({ aspect, caller, source, trace }: Read, { text }: Pick<Finding, "text">): Finding {
  const frames = aspect === "rowOrder" ? "" : framesOf(trace);
  const details = text.replace(/^.*/, "");
  const alternative = PINNED_IN_BUNDLES.test(source) ? BUNDLE_HINT : "";
  return {
    rule: "determinism",
    text: `${caller} reads ${source}, which differs from member to member: ${HINTS[aspect]}.${frames}${details}${alternative}`,
  };
}
