/** `npm run sim:boards`: builds the world of firmware/node/test/world/, runs a process for each seed, and sums up. */

import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { buildFirmware, compileMachine, IMAGES, missing } from "../firmware.mjs";
import { ROOT } from "../process.mjs";

const PROGRAM = join(ROOT, "build/firmware/posix-fast/metalraft-world");
const SOURCE = join(ROOT, "firmware/node/test/world/counter.ts");
const MACHINES = join(ROOT, "build/firmware/machines/world");
/** As in world.h. */
const VERSIONS = 6;
const DEFAULT_RUNS = 150;
/** Added unless --seed or --minutes is given. */
const RARE_SEEDS = [
  // After a switch, a bare majority needs a voter with an empty log.
  230, 238, 622,
  // A switch overtakes a withdrawal.
  339201172,
  // A board waits at a switch, while the operator has the version after it.
  412500647,
  // An erased board has the list of a cluster that has grown since.
  700034,
  // An initial member without an entry has become one of two voters.
  700092,
];
const MAX_FAILURES = 8;
/** From so many runs on, a counter that stays at 0 fails the campaign: something is no longer tested. */
const RUNS_THAT_REACH_ALL = 1000;
/** For one seed, in ms: a bound on hanging. */
const RUN_TIMEOUT = 120_000;

/** Builds each version from the one before, and beside it a rival whose migration fails. */
async function buildVersions() {
  const last = join(MACHINES, `counter-${VERSIONS}.wasm`);
  // The other machines are built again whenever the compiler changes.
  const changed = Math.max(...[SOURCE, join(MACHINES, "../tally-1.wasm")].map((file) => statSync(file).mtimeMs));
  if (existsSync(last) && statSync(last).mtimeMs > changed) return;
  mkdirSync(MACHINES, { recursive: true });
  await compileMachine(SOURCE, join(MACHINES, "counter-1.wasm"));
  const edited = join(MACHINES, "counter.ts");
  for (let version = 2; version <= VERSIONS; version++) {
    const source = readFileSync(SOURCE, "utf8").replace("VERSION = 1", `VERSION = ${version}`);
    const previous = join(MACHINES, `counter-${version - 1}.wasm`);
    for (const [name, migration] of Object.entries({ rival: "assert(++migrations == 0);", counter: "migrations++;" })) {
      writeFileSync(edited, `${source}export function migrate(): void { ${migration} }\n`);
      await compileMachine(edited, join(MACHINES, `${name}-${version}.wasm`), previous);
    }
  }
}

async function buildWorld() {
  const images = IMAGES.filter(({ name }) => name === "posix-fast");
  const line = await missing(images);
  if (line !== undefined) throw new Error(`programs are missing: install them with ${line}`);
  const [built] = await buildFirmware(images);
  if (built?.ok !== true) throw new Error(`the firmware does not compile:\n${built?.output}`);
  await buildVersions();
}

/** @param {readonly string[]} args */
function readOptions(args) {
  const text = /** @type {const} */ ({ type: "string" });
  const { values } = parseArgs({
    args: [...args],
    options: { seed: text, runs: text, minutes: text, jobs: text, verbose: { type: "boolean" } },
  });
  const number = (/** @type {"seed" | "runs" | "minutes" | "jobs"} */ name, /** @type {number} */ otherwise) => {
    if (values[name] === undefined) return otherwise;
    const value = Number(values[name]);
    if (value > 0 && (name === "minutes" || Number.isSafeInteger(value))) return value;
    throw new Error(`--${name} is "${values[name]}": give a ${name === "minutes" ? "" : "whole "}number above 0`);
  };
  const runs = values.minutes !== undefined ? Infinity : values.seed !== undefined ? 1 : DEFAULT_RUNS;
  return {
    seed: number("seed", 1),
    runs: number("runs", runs),
    minutes: number("minutes", Infinity),
    jobs: number("jobs", 2),
    rareSeeds: (values.seed ?? values.minutes) === undefined ? RARE_SEEDS : [],
    isVerbose: values.verbose === true,
  };
}

/**
 * Runs one seed, prints its trace and its failure, and adds to the counters.
 * @param {number} seed
 * @param {boolean} isVerbose
 * @param {Map<string, number>} counters
 * @returns {Promise<boolean>} Whether it broke no rule.
 */
function runSeed(seed, isVerbose, counters) {
  const args = [MACHINES, `${seed}`, ...(isVerbose ? ["--verbose"] : [])];
  return new Promise((resolve) => {
    execFile(PROGRAM, args, { timeout: RUN_TIMEOUT, maxBuffer: Infinity }, (error, stdout, stderr) => {
      for (const line of `${stdout}${stderr}`.split("\n")) {
        const [name = "", count] = line.split("\t");
        if (count !== undefined) counters.set(name, (counters.get(name) ?? 0) + Number(count));
        else if (line !== "") console.log(line);
      }
      const verb = error?.killed ? "hangs" : error?.signal ? `ends with ${error.signal}` : "fails";
      if (error) console.log(`Seed ${seed} ${verb}. Repeat it: npm run sim:boards -- --seed ${seed} --verbose\n`);
      resolve(error === null);
    });
  });
}

/** @param {ReadonlyMap<string, number>} counters Each name is "group: name". */
function printCounters(counters) {
  let heading;
  for (const key of [...counters.keys()].sort()) {
    const [group, name] = key.split(": ");
    if (group !== heading) console.log(`\n${group}`);
    heading = group;
    console.log(`${counters.get(key)?.toLocaleString("en-US").padStart(12)}  ${name}`);
  }
}

/**
 * Runs the campaign that the arguments describe, and prints its report.
 * @param {readonly string[]} args
 * @returns {Promise<boolean>} Whether it passed.
 */
export async function simulateBoards(args) {
  const { seed, runs, minutes, jobs, rareSeeds, isVerbose } = readOptions(args);
  await buildWorld();
  /** @type {Map<string, number>} */
  const counters = new Map();
  const start = performance.now();
  const seconds = () => (performance.now() - start) / 1000;
  let begun = 0;
  let failures = 0;
  const work = async () => {
    while (begun < runs && seconds() < 60 * minutes && failures < MAX_FAILURES) {
      if (!(await runSeed(seed + begun++, isVerbose, counters))) failures++;
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  const each = ((seconds() * Math.min(jobs, begun)) / begun).toFixed(2);
  for (const rare of rareSeeds) if (!(await runSeed(rare, isVerbose, counters))) failures++;
  const verdict = failures === 0 ? "no rule broken" : `${failures} FAILED`;
  const seeds = [`${seed} to ${seed + begun - 1}`, ...rareSeeds].join(", ");
  console.log(`Seeds ${seeds} in ${seconds().toFixed(0)} s, ${each} s for each: ${verdict}`);
  if (failures > 0) return false;
  printCounters(counters);
  const unreached = begun < RUNS_THAT_REACH_ALL ? [] : [...counters].filter(([, count]) => count === 0);
  for (const [name] of unreached) console.log(`NEVER REACHED: ${name}`);
  return unreached.length === 0;
}
