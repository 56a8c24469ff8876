/** Runs the commands of one piece of evidence, and writes its report. */

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { cpus, loadavg } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { progress } from "../process.mjs";
import { builtCore, coreRow, DIRECTORY, fileOf, ROOT } from "./pieces.mjs";

/** @param {string[]} args */
function git(...args) {
  return execFileSync("git", args, { cwd: ROOT, encoding: "utf8" }).trim();
}

/** A command of the evidence failed. */
class StepError extends Error {
  output = "";
}

/**
 * @param {string[]} args
 * @param {string} file where the standard output is kept; that of a failure gets another extension
 */
async function runStep(args, file) {
  progress(`node ${args.join(" ")}`);
  const child = spawn(process.execPath, args, { cwd: ROOT, stdio: ["ignore", "pipe", "inherit"] });
  const [output, [status]] = await Promise.all([text(child.stdout), once(child, "close")]);
  const kept = status === 0 ? file : `${file}.failed`;
  writeFileSync(kept, output);
  if (status === 0) return output;
  throw Object.assign(new StepError(`that ended with exit status ${status}; its output is in ${kept}`), { output });
}

/**
 * @param {import("./pieces.mjs").Piece} piece
 * @param {string} core
 * @param {string} jobs
 * @param {import("./pieces.mjs").Production["seeds"]} seeds
 * @returns {Promise<boolean>} whether all commands have succeeded
 */
export async function produce(piece, core, jobs, seeds) {
  const commit = git("rev-parse", "--short", "HEAD");
  const isClean = git("status", "--porcelain", "--", ".", `:!${DIRECTORY}`) === "";
  const scratch = `build/evidence/${core.slice(0, 12)}-${commit}`;
  mkdirSync(join(ROOT, scratch), { recursive: true });
  /** @type {string[]} */
  const commands = [];
  let hasPassed = true;
  /** @type {import("./pieces.mjs").Production["run"]} */
  const run = async (name, args, reportsFailures = false) => {
    const file = join(ROOT, scratch, `${name}.out`);
    commands.push(`node ${args.join(" ")}`);
    if (isClean && existsSync(file)) return readFileSync(file, "utf8");
    return runStep(args, file).catch((error) => {
      if (!reportsFailures || !(error instanceof StepError) || !error.output.includes('"failures"')) throw error;
      hasPassed = false;
      return error.output;
    });
  };
  let body;
  try {
    body = await piece.produce({ jobs, run, scratch, seeds });
    if (builtCore() !== core) throw new StepError("the core was built again meanwhile: use a separate checkout");
  } catch (error) {
    if (!(error instanceof StepError)) throw error;
    progress(`${piece.name}: ${error.message}`);
    return false;
  }
  const load = `load average ${Math.round(loadavg()[2] ?? 0)} at the end`;
  const report = [
    `# ${piece.title}`,
    "",
    "| | |",
    "|---|---|",
    coreRow(core),
    `| sources | commit \`${commit}\`${isClean ? "" : ", with changes"} |`,
    `| computer | ${cpus().length} cores of ${cpus()[0]?.model.trim()}, ${load}, Node ${process.versions.node} |`,
    "",
    body.trimEnd(),
    "",
    "## Commands",
    "",
    "```",
    ...commands,
    "```",
  ];
  const isOlder = new RegExp(`^${piece.name}-[0-9a-f]+\\.md$`);
  for (const name of readdirSync(join(ROOT, DIRECTORY))) if (isOlder.test(name)) await rm(join(ROOT, DIRECTORY, name));
  // A static import would come before the dependencies are installed.
  const { wrap } = await import("../docs/wrap.mjs");
  writeFileSync(join(ROOT, fileOf(piece, core)), wrap(`${report.join("\n")}\n`));
  progress(`wrote ${fileOf(piece, core)}`);
  return hasPassed;
}
