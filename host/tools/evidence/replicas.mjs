/** Turns the result of a campaign of replicas into a summary: its failures, its limits, and what it has not reached. */

import { tableOfFailures } from "./first-pass.mjs";

const SIMULATORS = "../reference/simulators.md";
const LIMIT = "limit: ";

/**
 * @typedef {object} Result the fields of `metalraft sim --host --campaign --json` that the summary needs
 * @property {number} seed
 * @property {number} runs
 * @property {number} virtualMs
 * @property {number} operations
 * @property {number} slowestRecovery
 * @property {Record<string, number>} probes
 * @property {readonly string[]} missed
 * @property {readonly string[]} troubles
 * @property {readonly {seed: number, rule: string, detail: string}[]} failures
 */

/** @param {number} value */
const count = (value) => Math.round(value).toLocaleString("en");
/** @param {string} text */
const firstLine = (text) => text.split("\n")[0] ?? "";

/** @param {Result} result */
export function summarizeReplicas(result) {
  const { failures, missed, operations, probes, runs, seed, slowestRecovery, troubles, virtualMs } = result;
  const limits = Object.entries(probes)
    .filter(([name]) => name.startsWith(LIMIT))
    .sort(([, one], [, other]) => other - one)
    .map(([name, times]) => `| ${name.slice(LIMIT.length)} | ${count(times)} |`);
  const paragraphs = [
    `**${count(failures.length)} of ${count(runs)} runs broke [a rule](${SIMULATORS}#replicas).** ` +
      `Each run simulates a cluster of replicas under random faults, and the seeds begin at ${seed}. The runs made ` +
      `${count(operations)} calls in ${count(virtualMs / 60_000)} minutes of virtual time, and ` +
      `${count(probes["runs of SQLite"] ?? 0)} runs used SQLite. Once the faults had stopped, the slowest cluster ` +
      `needed ${count(slowestRecovery)} election timeouts to finish the operator's tasks and recover.`,
    tableOfFailures("seed", [
      ...failures.map((each) => /** @type {const} */ ([each.seed, `\`${each.rule}\`: ${firstLine(each.detail)}`])),
      ...troubles.map((trouble) => /** @type {const} */ (["", firstLine(trouble)])),
    ]),
    missed.length > 0 ? `No run reached these rare paths: ${missed.join("; ")}.` : "",
    "## Limits",
    `The simulator [leaves some things out](${SIMULATORS}#what-the-simulator-leaves-out). ` +
      (limits.length > 0
        ? `The runs met these [documented limits](${SIMULATORS}#documented-limits), which do not count as failures. ` +
          '"You" is the simulated operator.'
        : "No run met a documented limit."),
    limits.length > 0 ? ["| limit | times |", "|---|---|", ...limits].join("\n") : "",
  ];
  return paragraphs.filter((paragraph) => paragraph !== "").join("\n\n");
}
