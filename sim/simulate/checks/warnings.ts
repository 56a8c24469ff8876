/** The warnings of a simulation that has passed: what it has not tested, and what to add. */

import { adviceFor, CALLER } from "../calls.js";
import type { SimulationSummary } from "../summary.js";
import type { Coverage, Warning } from "./coverage.js";
import { listRefusedParts } from "./input-parts.js";
import { warningOfReads } from "./unchecked-reads.js";

/** A command whose successes stay below both rates, per call and per run, gets a warning that it is hardly tested. */
const RARE = { perCall: 0.01, perRun: 0.25 };
/** A part of an input counts as untested if it never succeeded although this many successes were expected. */
const MIN_EXPECTED_SUCCESSES = 25;
const CALLER_ADVICE =
  '\n  If a caller must log in first, add the option { caller: (random, past) => past.result("login") }';

export function warningsOf(coverage: Coverage, summary: SimulationSummary): Warning[] {
  const { calls, parts, reads, refusals, tags, warnings } = coverage;
  const list: Warning[] = [];
  const add = (code: string, text: string) => list.push({ code, text });
  const callerAdvice = parts.has(CALLER) ? CALLER_ADVICE : "";
  const explainRefusals = (name: string) =>
    `one of its calls ${refusals.get(name)}.\n  Give it inputs that it accepts. ${adviceFor(name)}${callerAdvice}`;
  for (const [name, obstacle] of calls) {
    const reason = refusals.has(name) ? explainRefusals(name) : obstacle;
    add("never-succeeded", `"${name}" never succeeded, so it is hardly tested: ${reason}`);
  }
  for (const [name, { refused, succeeded }] of Object.entries(summary.outcomes)) {
    const total = refused + succeeded;
    const enough = Math.min(Math.floor(total * RARE.perCall), summary.soloRuns * RARE.perRun);
    const text = `"${name}" succeeded in ${succeeded === 0 ? "none" : `only ${succeeded}`} of ${total} calls`;
    if (succeeded < enough && refusals.has(name) && !calls.has(name))
      add("rarely-succeeded", `${text}, so it is hardly tested: ${explainRefusals(name)}`);
  }
  for (const [name, part] of parts) {
    const { refused = 0, succeeded = 1 } = summary.outcomes[name] ?? {};
    const [subject, root] = name === CALLER ? ["calls", "caller"] : [`"${name}"`, "input"];
    const lines = listRefusedParts(part, root, MIN_EXPECTED_SUCCESSES * (1 + refused / succeeded)).join("");
    if (lines !== "" && !calls.has(name))
      add(
        "never-accepted",
        `${subject} never succeeded with these parts of the ${root}:${lines}\n  ${adviceFor(name)}`,
      );
  }
  for (const [name, obstacle] of tags)
    if (!calls.has(name)) add("unchecked-tags", `the tags of "${name}" were not checked: ${obstacle}`);
  // More time does not help if a schema refuses every draw.
  const isShort = summary.soloCommands < coverage.minSoloCommands && ![...coverage.unmet.values()].some(Boolean);
  if (isShort && ![...warnings.values()].some(({ code }) => code === "short-search")) {
    const advice = "Raise the option runs or seconds, or make the commands and invariants faster and the state smaller";
    add("short-search", `the search was too short, with only ${summary.soloCommands} solo commands. ${advice}`);
  }
  const ofReads = warningOfReads(reads);
  if (ofReads !== undefined) add("unchecked-read", ofReads);
  return [...list, ...warnings.values()];
}
