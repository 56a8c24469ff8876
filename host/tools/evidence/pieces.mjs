/** The pieces of evidence: the commands that produce each one, and which of them the built core lacks. */

import { createHash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { tableOfFailures } from "./first-pass.mjs";
import { summarizeMutants } from "./mutant-summary.mjs";
import { summarizeReplicas } from "./replicas.mjs";

export const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
export const DIRECTORY = "docs/evidence";

/** The digits of a core's sha256 in file names. */
const DIGITS = 12;
const DAY_MINUTES = 1440;
const REPLICA_RUNS = "2000";
const BOARD_RUNS = "1200";
const CLI = "dist/host/cli/main.js";
const CPU_TIME = "./host/tools/evidence/cpu-time.mjs";
const MUTANTS = "host/tools/mutants.mjs";

/**
 * @typedef {object} Production
 * @property {string} jobs the number of workers
 * @property {string} scratch a directory for intermediate files, from the root
 * @property {number} seed the first seed of a campaign, which follows from the commit
 * @property {string | undefined} runs the number of runs of replicas or boards, unless it is the usual one
 * @property {(name: string, args: string[], result?: RegExp) => Promise<string>} run runs Node with arguments and
 *   returns its standard output, which is also kept in `scratch` under the name. A step that has finished on this core
 *   and commit is not repeated. A step that fails has finished too if its output matches `result`.
 *
 * @typedef {object} Piece
 * @property {string} name
 * @property {string} title
 * @property {boolean} isOfCore whether each core needs its own. The others age with the hosts' sources.
 * @property {(production: Production) => Promise<string>} produce returns the body of the report, in Markdown
 */

/** @param {string} text */
const block = (text) => `\`\`\`\n${text.trimEnd()}\n\`\`\``;

/** The introductions of the reports. Each says how to read the output that follows it. */
const ABOUT = {
  campaign: `A *campaign* runs [the simulator](../internals/testing.md#campaigns) on one seed after another. Each run
injects random faults into a cluster, checks Raft's rules after every step, and then checks that the cluster recovers.
**The output ends with the result and the CPU time.**

An *action* is one step, such as a delivered message or a crash. A run is *inert* if it committed too little to test
much. The two lists count how often each fault was injected, and how often each rare situation was reached.`,
  modelCheck: `[The model checker](../internals/model-checking.md) tries every possible order of events in a small
cluster of the compiled core, and checks Raft's safety rules in each state. Each row below is one such search. **The
line below the table gives the number of searches ("worlds"), and of violated rules.** The searches prove nothing about
clusters beyond their bounds.

- The first four columns are the bounds: the number of nodes, the highest term, the longest log, and how often each node
  may crash.
- *storage*: with \`sync\`, a write is durable at once. With \`async\`, it becomes durable later, and "1 under way"
  allows each node only one pending batch of writes.
- *members* names the membership changes that are tried: none, one member at a time, or joint consensus.
- *found* counts the states of the cluster that the search reached. The search drops a state if another state can do
  everything that it can, and *states* counts the ones that remain.
- *transitions* counts the steps that were tried, *a second* is their rate, and *depth* is the longest path.
- *complete* says whether the search reached every state within its bounds.`,
  traces: `The simulator recorded these runs of the core, with one line for each step of a node. The TLC model checker
then [compared each run with the TLA+ specification](../spec/README.md#traces). A line is *explained* if the
specification allows that step, with the same result.`,
  boards: `Each seed runs five simulated boards under WAMR. A simulated operator adds and removes boards, and deploys new
versions of the state machine, while the power and the network fail. [Testing](../internals/testing.md#the-boards-world)
lists the rules that are checked, and what the simulator leaves out. **The line that begins with "Seeds" is the result.**
The lists below it count how often each fault or rare situation occurred in all runs together.
An *aimed* power cut strikes during the named write.`,
};

/** The runs that are checked against the specification. */
const TRACES = [
  "--seed 7 --nodes 3 --steps 400",
  "--seed 21 --nodes 3 --steps 600",
  "--seed 22 --nodes 4 --steps 400",
  "--seed 23 --nodes 5 --steps 400",
  "--seed 24 --nodes 2 --steps 400",
  "--seed 37 --nodes 3 --steps 400 --faults drop,reorder,crash,boundary,snapshot,membership",
  "--seed 38 --nodes 3 --steps 600 --faults partition,durability,snapshot,batch,transfer",
  "--seed 39 --nodes 3 --steps 400 --faults all",
];

/**
 * Runs the mutants of the core or of the hosts. An interrupted run continues with those that it has not caught.
 * @param {"core" | "host"} kind
 * @returns {Piece["produce"]}
 */
function mutantsOf(kind) {
  return async ({ jobs, run, scratch }) => {
    const flags = `--${kind} --json --jobs ${jobs} --resume ${scratch}/${kind}-mutants.jsonl`.split(" ");
    return summarizeMutants(JSON.parse(await run(`${kind}-mutants`, [MUTANTS, ...flags], /"survivors"/)));
  };
}

/** @param {string} output that of `npm run sim:boards` */
export function summarizeBoards(output) {
  const failures = [...output.matchAll(/^Seed (\d+) (.+?)\. Repeat it/gm)];
  const table = tableOfFailures(
    "seed",
    failures.map(([, seed = "", verb]) => [seed, `The run ${verb}; see the output`]),
  );
  return [ABOUT.boards, table, block(output)].filter((paragraph) => paragraph !== "").join("\n\n");
}

/** @type {readonly Piece[]} */
export const PIECES = [
  {
    name: "campaign",
    title: "A campaign of 60 minutes",
    isOfCore: true,
    produce: async ({ jobs, run, scratch, seed }) => {
      const flags = `--campaign --minutes 60 --seed ${seed} --verbose --jobs ${jobs} --out ${scratch}/failures`;
      const output = await run("campaign", ["--import", CPU_TIME, CLI, "sim", ...flags.split(" ")]);
      return `${ABOUT.campaign}\n\n${block(output)}`;
    },
  },
  {
    name: "mutants",
    title: "The mutants of the core",
    isOfCore: true,
    produce: mutantsOf("core"),
  },
  {
    name: "model-check",
    title: "The model checker's searches",
    isOfCore: true,
    produce: async ({ jobs, run, scratch }) => {
      const { WORLDS } = await import(new URL("../../../dist/sim/cli/check/worlds.js", import.meta.url).href);
      const reports = [];
      for (let world = 0; world < WORLDS.length; world++) {
        const flags = `--world ${world} --json --no-self-check --minutes 600 --jobs ${jobs}`.split(" ");
        reports.push(await run(`world-${world}`, [CLI, "check", ...flags]));
      }
      writeFileSync(join(ROOT, scratch, "worlds.jsonl"), reports.join(""));
      const sum = await run("worlds", [CLI, "check", "--sum", `${scratch}/worlds.jsonl`]);
      return `${ABOUT.modelCheck}\n\n${sum.replace(/^core /m, "\ncore ")}`;
    },
  },
  {
    name: "spec-traces",
    title: "Runs checked against the TLA+ specification",
    isOfCore: true,
    produce: async ({ run, scratch }) => {
      const lines = [];
      for (const [i, flags] of TRACES.entries()) {
        const file = `${scratch}/trace-${i}.jsonl`;
        await run(`trace-${i}`, [CLI, "sim", ...flags.split(" "), "--spec-trace", file]);
        lines.push(await run(`tlc-${i}`, ["host/tools/tlc.mjs", "--trace", file]));
      }
      return `${ABOUT.traces}\n\n${block(lines.join(""))}`;
    },
  },
  {
    name: "replicas",
    title: "A campaign of replicas",
    isOfCore: false,
    produce: async ({ jobs, run, runs = REPLICA_RUNS, scratch, seed }) => {
      const extent = `--seed ${seed} --minutes ${DAY_MINUTES} --runs ${runs}`;
      const flags = `--host --replicas --campaign ${extent} --json --jobs ${jobs} --out ${scratch}/failures`.split(" ");
      return summarizeReplicas(JSON.parse(await run(`replicas-${runs}`, [CLI, "sim", ...flags], /"failures"/)));
    },
  },
  {
    name: "boards",
    title: "A campaign of boards",
    isOfCore: false,
    produce: async ({ jobs, run, runs = BOARD_RUNS, seed }) => {
      const flags = `sim-boards --seed ${seed} --runs ${runs} --jobs ${jobs}`.split(" ");
      return summarizeBoards(await run(`boards-${runs}`, ["host/tools/run.mjs", ...flags], /^Seeds /m));
    },
  },
  {
    name: "host-mutants",
    title: "The mutants of the hosts",
    isOfCore: false,
    produce: mutantsOf("host"),
  },
];

/** The sha256 of the built core. */
export function builtCore() {
  return createHash("sha256")
    .update(readFileSync(join(ROOT, "build/metalraft.wasm")))
    .digest("hex");
}

/**
 * The path of a piece's report, from the root.
 * @param {Piece} piece
 * @param {string} core
 */
export function fileOf({ isOfCore, name }, core) {
  return `${DIRECTORY}/${name}${isOfCore ? `-${core.slice(0, DIGITS)}` : ""}.md`;
}

/**
 * The row with which a report names its core.
 * @param {string} core
 */
export function coreRow(core) {
  return `| core | \`${core}\` |`;
}

/**
 * The pieces that a core needs and does not have.
 * @param {string} core
 */
export function missingPieces(core) {
  return PIECES.filter((piece) => {
    const file = join(ROOT, fileOf(piece, core));
    return piece.isOfCore && !(existsSync(file) && readFileSync(file, "utf8").includes(coreRow(core)));
  });
}
