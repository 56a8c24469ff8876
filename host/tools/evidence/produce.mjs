/** Runs the commands of one piece of evidence, and writes its report. */

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { cpus, loadavg } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { progress } from "../process.mjs";
import { firstSeedOf } from "./first-pass.mjs";
import { builtCore, coreRow, DIRECTORY, fileOf, ROOT } from "./pieces.mjs";

/** @param {string[]} args */
function git(...args) {
  return execFileSync("git", args, { cwd: ROOT, encoding: "utf8" }).trim();
}

/** The release that the checkout is, or the last one before it. */
function releaseOfSources() {
  const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  const isLater = /^## Unreleased$/m.test(readFileSync(join(ROOT, "CHANGELOG.md"), "utf8"));
  return `${isLater ? "after " : ""}release ${version}`;
}

/** A command of the evidence ended without a result. */
class StepError extends Error {}

/**
 * Runs a command, and keeps its standard output: in `file` if it has succeeded, and else in that name with ".failed".
 * @param {string[]} args
 * @param {string} file
 * @param {RegExp | undefined} result matches the output of a command that has failed, but came to its end
 */
async function runStep(args, file, result) {
  progress(`node ${args.join(" ")}`);
  const child = spawn(process.execPath, args, { cwd: ROOT, stdio: ["ignore", "pipe", "inherit"] });
  const [output, [status]] = await Promise.all([text(child.stdout), once(child, "close")]);
  const kept = status === 0 ? file : `${file}.failed`;
  writeFileSync(kept, output);
  if (status === 0 || result?.test(output)) return output;
  throw new StepError(`that ended with exit status ${status}; its output is in ${kept}`);
}

/**
 * The output of a command that has come to its end before. A failure counts too: a report is a first pass.
 * @param {string} file
 * @param {RegExp | undefined} result
 */
function keptOutput(file, result) {
  if (existsSync(file)) return readFileSync(file, "utf8");
  const failed = existsSync(`${file}.failed`) ? readFileSync(`${file}.failed`, "utf8") : "";
  return result?.test(failed) ? failed : undefined;
}

/**
 * @param {import("./pieces.mjs").Piece} piece
 * @param {string} core
 * @param {string} jobs
 * @param {string | undefined} runs
 * @returns {Promise<boolean>} whether all commands have succeeded
 */
export async function produce(piece, core, jobs, runs) {
  const commit = git("rev-parse", "--short", "HEAD");
  const isClean = git("status", "--porcelain", "--", ".", `:!${DIRECTORY}`) === "";
  // Nothing identifies uncommitted changes, so a run on them is never continued.
  const scratch = `build/evidence/${core.slice(0, 12)}-${isClean ? commit : "changed"}`;
  if (!isClean) await rm(join(ROOT, scratch), { recursive: true, force: true });
  mkdirSync(join(ROOT, scratch), { recursive: true });
  const seed = firstSeedOf(git("rev-parse", "HEAD"));
  /** @type {string[]} */
  const commands = [];
  let hasPassed = true;
  /** @type {import("./pieces.mjs").Production["run"]} */
  const run = async (name, args, result) => {
    const file = join(ROOT, scratch, `${name}.out`);
    commands.push(`node ${args.join(" ")}`);
    const output = keptOutput(file, result) ?? (await runStep(args, file, result));
    hasPassed &&= existsSync(file);
    return output;
  };
  let body;
  try {
    body = await piece.produce({ jobs, run, runs, scratch, seed });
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
    `| sources | ${releaseOfSources()}, commit \`${commit}\`${isClean ? "" : ", with changes"} |`,
    `| date | ${new Date().toISOString().slice(0, 10)} |`,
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
