/** `npm run fuzz -- [target ...] [--seed n] [--inputs n] [--from n]`: feeds damaged inputs to this project's own parsers. */

import { randomInt } from "node:crypto";
import { inspect, parseArgs } from "node:util";
import { reasonOf } from "../../host/base/fs-errors.js";
import { fuzz } from "./fuzzer.js";
import { TARGETS } from "./targets.js";

const DEFAULT_INPUTS = 10_000;

function wholeNumber(flag: string, text: string | undefined, otherwise: number): number {
  if (text === undefined) return otherwise;
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new Error(`--${flag} is ${JSON.stringify(text)}: give a whole number below a billion`);
}

async function main(): Promise<boolean> {
  const text = { type: "string" } as const;
  const { positionals, values } = parseArgs({
    options: { seed: text, inputs: text, from: text },
    allowPositionals: true,
  });
  const seed = wholeNumber("seed", values.seed, randomInt(1e9));
  const inputs = wholeNumber("inputs", values.inputs, DEFAULT_INPUTS);
  const first = wholeNumber("from", values.from, 0);
  const unknown = positionals.find((name) => !Object.hasOwn(TARGETS, name));
  if (unknown !== undefined)
    throw new Error(`there is no target ${unknown}: there are ${Object.keys(TARGETS).join(", ")}`);
  console.log(`seed ${seed}`);
  let isClean = true;
  for (const [name, target] of Object.entries(TARGETS)) {
    if (positionals.length > 0 && !positionals.includes(name)) continue;
    const { accepted, finding, refused } = await fuzz(target, seed, first, inputs);
    console.log(`${name}: ${accepted} accepted, ${refused} refused${finding === undefined ? "" : ", and one FINDING"}`);
    if (finding === undefined) continue;
    isClean = false;
    console.log(`${inspect(finding.error)}\ninput: ${finding.input.toString("hex")}`);
    console.log(`repeat it: npm run fuzz -- ${name} --seed ${seed} --from ${finding.number} --inputs 1\n`);
  }
  return isClean;
}

try {
  process.exitCode = (await main()) ? 0 : 1;
} catch (error) {
  console.error(`metalraft: ${reasonOf(error)}`);
  process.exitCode = 2;
}
