/**
 * Runs the same seeds on two builds. A run's digest covers the time of each event and the messages, so equal digests
 * show that a refactoring has changed no behaviour that those runs reach.
 */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { reasonOf } from "../../host/base/fs-errors.js";
import * as own from "./index.js";

const USAGE = "Usage: npm run compare-builds -- DIRECTORY [--world NAME] [--seed N] [--runs N]";
const ENTRY = "dist/sim/host-world/index.js";
const WORLDS = {
  replicas: "drawReplicaSwarm",
  servers: "drawServerSwarm",
  nodes: "drawNodeSwarm",
  groups: "drawGroupSwarm",
} as const;

type World = keyof typeof WORLDS;
type Build = Pick<typeof own, "runHostWorld" | (typeof WORLDS)[World]>;

/** @returns the exit status: 0 if all digests are equal, 1 if not, and 2 for bad arguments */
export async function main(args: readonly string[], print: (line: string) => void): Promise<number> {
  let options: ReturnType<typeof parseOptions>;
  try {
    options = parseOptions(args);
  } catch (error) {
    print(`${reasonOf(error)}\n${USAGE}`);
    return 2;
  }
  const { entry, runs, seed: first, worlds } = options;
  const other: Build = await import(pathToFileURL(entry).href);
  let status = 0;
  for (const world of worlds) {
    let equal = 0;
    for (let seed = first; seed < first + runs; seed++) {
      const [here, there] = [await describeRun(own, world, seed), await describeRun(other, world, seed)];
      if (here === there) equal++;
      else print(`${world}, seed ${seed}: ${here} here, and ${there} there`);
    }
    print(`${world}: ${equal} of ${runs} runs have equal digests`);
    if (equal < runs) status = 1;
  }
  return status;
}

async function describeRun(build: Build, world: World, seed: number): Promise<string> {
  const { digest, rule, steps } = await build.runHostWorld(build[WORLDS[world]](seed));
  return `digest ${digest} after ${steps} events${rule === null ? "" : `, which break "${rule}"`}`;
}

function parseOptions(args: readonly string[]) {
  const text = { type: "string" } as const;
  const options = { world: text, seed: { ...text, default: "1" }, runs: { ...text, default: "10" } };
  const { positionals, values } = parseArgs({ args: [...args], options, allowPositionals: true });
  const [directory] = positionals;
  if (directory === undefined || positionals.length > 1) throw new Error("name one other checkout");
  const entry = resolve(directory, ENTRY);
  if (!existsSync(entry)) throw new Error(`${directory} has no ${ENTRY}: run "npm run build" there`);
  const names = Object.keys(WORLDS) as World[];
  const worlds = names.filter((name) => name === (values.world ?? name));
  if (worlds.length === 0) throw new Error(`--world is ${values.world}: give one of ${names.join(", ")}`);
  for (const flag of ["seed", "runs"] as const)
    if (!/^[1-9]\d*$/.test(values[flag])) throw new Error(`--${flag} is ${values[flag]}, and must be 1 or more`);
  return { entry, worlds, seed: Number(values.seed), runs: Number(values.runs) };
}
