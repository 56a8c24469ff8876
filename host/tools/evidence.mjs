/**
 * Says which evidence is missing for the built core, and produces it (docs/evidence/README.md).
 *
 *   npm run evidence                           what is there, and what is missing
 *   npm run evidence -- campaign mutants       produces these pieces
 *   npm run evidence -- --missing --jobs 2     produces all that are missing
 *   npm run evidence -- replicas --runs 5000   another number of runs for replicas or boards
 *
 * Exit status 0: nothing is missing, or all requested pieces have passed. 1: otherwise.
 */

import { parseArgs } from "node:util";
import { buildOrThrow } from "./build.mjs";
import { builtCore, fileOf, missingPieces, PIECES } from "./evidence/pieces.mjs";
import { produce } from "./evidence/produce.mjs";
import { install } from "./install.mjs";
import { progress } from "./process.mjs";

/** @param {string} core */
function report(core) {
  const missing = missingPieces(core);
  const lines = PIECES.filter(({ isOfCore }) => isOfCore).map((piece) => {
    const state = missing.includes(piece) ? `MISSING: npm run evidence -- ${piece.name}` : fileOf(piece, core);
    return `${piece.name.padEnd(14)}${state}`;
  });
  process.stdout.write(`${[`core ${core}`, ...lines].join("\n")}\n`);
  return missing.length === 0;
}

/** @param {string} name */
function pieceNamed(name) {
  const piece = PIECES.find((one) => one.name === name);
  if (piece !== undefined) return piece;
  throw new Error(`there is no evidence "${name}": there are ${PIECES.map((one) => one.name).join(", ")}`);
}

async function main() {
  const { positionals, values } = parseArgs({
    allowPositionals: true,
    options: {
      missing: { type: "boolean" },
      jobs: { type: "string", default: "1" },
      runs: { type: "string" },
    },
  });
  const named = positionals.map(pieceNamed);
  if (!/^[1-9]\d*$/.test(values.jobs)) throw new Error(`--jobs is ${values.jobs}, and must be 1 or more`);
  const { jobs, missing, runs } = values;
  if (runs !== undefined && !["replicas", "boards"].includes(String(positionals)))
    throw new Error('--runs applies only to the evidence "replicas" or "boards": name it alone');
  await install();
  await buildOrThrow();
  const core = builtCore();
  const wanted = new Set([...named, ...(missing ? missingPieces(core) : [])]);
  if (wanted.size === 0) return report(core);
  let ok = true;
  for (const piece of wanted) ok = (await produce(piece, core, jobs, runs)) && ok;
  return ok;
}

try {
  if (!(await main())) process.exitCode = 1;
} catch (error) {
  progress(error instanceof Error ? error.message : String(error));
  process.exitCode = 1;
}
