/**
 * WebAssembly instructions that a commit costs, by function. Three nodes in one process commit the same commands each time, so
 * two cores can be compared on any machine, however busy it is.
 */

import { readFileSync } from "node:fs";
import { InProcessCluster } from "../../../host/cli/bench/in-process.js";
import { compileCore } from "../../../host/core/module.js";
import { wasmFile } from "../../../host/core/wasm-file.js";
import { commitOnAll } from "../commit-on-all.js";
import { counterName, withCounters } from "./counting-module.js";

/** Commands proposed before each flush. */
const BATCHES = [1, 64] as const;
const COMMITS = 640;

/** Instructions per commit. */
export interface Profile {
  readonly total: number;
  /** The most expensive function first. */
  readonly functions: readonly { readonly name: string; readonly instructions: number }[];
}

/** Counts what commits cost with so many proposals before each flush. */
export function profileCommits(batch: number, file = wasmFile()): Profile {
  const { functions, wasm } = withCounters(readFileSync(file));
  const names = namesIn(readFileSync(file.replace(/\.wasm$/, ".wat"), "utf8"));
  if (names.length !== functions) throw new Error(`${file} and its text do not belong together: build the core again`);
  const cluster = new InProcessCluster(undefined, compileCore(wasm));
  const counters = cluster.instance.exports as unknown as Readonly<Record<string, WebAssembly.Global<"i64">>>;
  const read = () => names.map((_, i) => Number(counters[counterName(i)]?.value));
  commitOnAll(cluster, batch, COMMITS);
  const before = read();
  commitOnAll(cluster, batch, COMMITS);
  const spent = read().map((count, i) => (count - (before[i] ?? 0)) / COMMITS);
  return {
    total: spent.reduce((sum, each) => sum + each, 0),
    functions: spent
      .map((instructions, i) => ({ name: names[i] ?? "", instructions }))
      .filter(({ instructions }) => instructions > 0)
      .sort((a, b) => b.instructions - a.instructions),
  };
}

/** The functions that a module defines, in order, from its text. */
function namesIn(wat: string): string[] {
  return [...wat.matchAll(/^ \(func \$(\S+)/gm)].map(([, name = ""]) => name.replace(/^assembly\/|<.*/g, ""));
}

/** The profiles as a table. */
export function tableOf(file?: string): string {
  const profiles = BATCHES.map((batch) => profileCommits(batch, file));
  const [first] = profiles;
  const names = new Set(profiles.flatMap(({ functions }) => functions.map(({ name }) => name)));
  const costOf = (profile: Profile, name: string) =>
    profile.functions.filter((each) => each.name === name).reduce((sum, { instructions }) => sum + instructions, 0);
  const rows = [...names].map((name) => [name, ...profiles.map((profile) => costOf(profile, name))] as const);
  const line = (name: string, counts: readonly number[]) =>
    `${name.padEnd(40)}${counts.map((count) => count.toFixed(1).padStart(12)).join("")}`;
  return [
    `${"instructions per commit, 3 nodes".padEnd(40)}${BATCHES.map((batch) => `${batch} a flush`.padStart(12)).join("")}`,
    line(
      "all functions",
      profiles.map(({ total }) => total),
    ),
    ...(first === undefined ? [] : rows.map(([name, ...counts]) => line(name, counts))),
  ].join("\n");
}
