/** `npm run fuzz:firmware -- [target ...] [--seconds n]`: builds the targets of firmware/ports/fuzz/, and runs each under libFuzzer. */

import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { buildFirmware, IMAGES, missing } from "../firmware.mjs";
import { quietly, responds } from "../packages.mjs";
import { ROOT, run } from "../process.mjs";

const TARGETS = ["datagrams", "messages", "console", "example", "flash", "machine", "chunks"];
const DEFAULT_SECONDS = "300";
/** The directory from which the fuzz targets read their machines. */
const DIRECTORY = join(ROOT, "build/firmware");
/** An input that takes longer than this many seconds counts as a hang. */
const HANG_SECONDS = 20;

/** libFuzzer's flags for long inputs from the start. With a short input, starting a cluster takes most of the time. */
const LONG_INPUTS = ["-len_control=0", "-max_len=1024"];

async function hasLibFuzzer() {
  if (!(await responds("clang"))) return false;
  const { output } = await quietly("clang", ["--print-runtime-dir"]);
  return existsSync(output.trim());
}

/** @type {import("../firmware.mjs").Image} */
export const FUZZ_IMAGE = {
  name: "fuzz",
  port: "fuzz",
  engine: "hybrid",
  otherPorts: ["esp-idf"],
  outputs: TARGETS,
  targets: TARGETS,
  tools: [
    ...(IMAGES[0]?.tools ?? []),
    { name: "clang", isThere: hasLibFuzzer, packages: ["clang", "libclang-rt-dev"] },
  ],
  settings: ["-DCMAKE_C_COMPILER=clang"],
};

/**
 * Builds and runs the fuzz targets that the arguments name.
 * @param {readonly string[]} args
 * @returns {Promise<boolean>} Whether nothing was found.
 */
export async function fuzzFirmware(args) {
  const { positionals, values } = parseArgs({
    args: [...args],
    options: { seconds: { type: "string" } },
    allowPositionals: true,
  });
  const { seconds = DEFAULT_SECONDS } = values;
  if (!/^[1-9]\d{0,6}$/.test(seconds))
    throw new Error(`--seconds is ${JSON.stringify(seconds)}: give a whole number above 0`);
  const unknown = positionals.find((name) => !TARGETS.includes(name));
  if (unknown !== undefined) throw new Error(`there is no target ${unknown}: there are ${TARGETS.join(", ")}`);
  const line = await missing([FUZZ_IMAGE]);
  if (line !== undefined) throw new Error(`programs are missing: install them with ${line}`);
  const [built] = await buildFirmware([FUZZ_IMAGE]);
  if (built?.ok !== true) throw new Error(`the targets do not compile:\n${built?.output}`);
  let isClean = true;
  for (const name of positionals.length > 0 ? positionals : TARGETS) isClean = (await fuzz(name, seconds)) && isClean;
  return isClean;
}

/**
 * Runs one target under libFuzzer. Its corpus stays, so the next run goes on from there.
 * @param {string} name
 * @param {string} seconds
 */
async function fuzz(name, seconds) {
  const corpus = `fuzz/corpus/${name}`;
  mkdirSync(join(DIRECTORY, corpus), { recursive: true });
  const flags = [
    `-max_total_time=${seconds}`,
    `-timeout=${HANG_SECONDS}`,
    `-artifact_prefix=fuzz/${name}-`,
    ...LONG_INPUTS,
  ];
  const { status, output } = await run(join(DIRECTORY, "fuzz", name), [...flags, corpus], {
    capture: true,
    cwd: DIRECTORY,
  });
  const [, inputs, edges] = [...output.matchAll(/^#(\d+)\s+\w+\s+cov: (\d+)/gm)].at(-1) ?? [];
  console.log(`${name}: ${inputs} inputs, ${edges} edges${status === 0 ? "" : ", and one FINDING"}`);
  if (status === 0) return true;
  console.log(output.slice(output.lastIndexOf(" cov: ")).replace(/^.*\n|Shadow bytes[\s\S]*/g, ""));
  console.log(`repeat it: cd build/firmware && fuzz/${name} ${/written to (\S+)/.exec(output)?.[1]}\n`);
  return false;
}
