/** `metalraft bundle`: builds the code of a machine for the option `bundle` of `startReplica`. */

import { existsSync, readdirSync, realpathSync, renameSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { Command } from "#included/commander";
import { codeOf, reasonOf } from "../base/fs-errors.js";
import { buildBundle, holds } from "../machine/bundle/build.js";
import { type Bundle, CODE, exportBundle, INCLUDED, MANIFEST, removeBundle } from "../machine/bundle/format.js";
import { loadBundle } from "../machine/bundle/load.js";
import type { Machine } from "../machine/machine.js";
import { say, sayJson, tell, UsageError } from "./process/output.js";

const EXAMPLES = `
Example:
  metalraft bundle src/machine.ts --out dist/machine --include src/migrations

The bundle has the module, everything that it imports, and the included files. Give its directory to startReplica
as the option bundle. The command needs esbuild in your project, and runs the module once to check it.`;

interface Flags {
  readonly out: string;
  readonly include?: readonly string[];
  readonly external?: readonly string[];
  readonly json?: boolean;
}

const collect = (value: string, earlier: readonly string[] = []) => [...earlier, value];

export function bundleCommand(): Command {
  return new Command("bundle")
    .argument("<module>", "the JavaScript or TypeScript module that exports the machine")
    .requiredOption("--out <directory>", "the directory of the bundle; an earlier bundle there is replaced")
    .option("--include <path>", "a file or directory that the machine reads, such as migrations (repeatable)", collect)
    .option(
      "--external <package>",
      "leave this package outside, and load it from the application (repeatable)",
      collect,
    )
    .option("--json", "end with one JSON object on standard output")
    .addHelpText("after", EXAMPLES)
    .action(runBundle);
}

async function runBundle(entry: string, flags: Flags): Promise<void> {
  const { include = [], external: outside = [], out } = flags;
  checkTarget(out, include);
  const { bundle, external, warnings } = await buildBundle({ entry, include, external: outside });
  for (const warning of warnings) tell(`warning: ${warning}`);
  const { name, version } = await install(bundle, resolve(out), entry);
  const { digest, files } = bundle;
  const bytes = [...files.values()].reduce((sum, { length }) => sum + length, 0);
  if (flags.json === true) sayJson({ digest, machine: name, version, bytes, external, warnings });
  else {
    say(`bundle ${digest} in ${out}: version ${version} of machine "${name}", ${Math.ceil(bytes / 1000)} kB`);
    say(`not in the bundle, and so not pinned: ${["Node", ...external].join(", ")}`);
  }
  // The module may have left a timer or a connection.
  process.stdout.write("", () => process.exit());
}

/** The directory is replaced, so it must hold nothing else. */
function checkTarget(out: string, include: readonly string[]): void {
  const inside = include.find((path) => holds(resolve(path), resolve(out)));
  if (inside !== undefined) throw new UsageError(`--include ${inside} holds ${out}: give another directory as --out`);
  if (!existsSync(out)) return;
  const names = statSync(out).isDirectory() ? readdirSync(out) : [out];
  const known = [
    MANIFEST,
    CODE,
    `${CODE}.map`,
    ...(names.includes(CODE) || names.includes(MANIFEST) ? [INCLUDED] : []),
  ];
  const other = names.find((name) => !known.includes(name) && name !== ".DS_Store");
  if (other !== undefined)
    throw new UsageError(
      `"${out}" holds "${other}", which is no part of a bundle: give the bundle a directory of its own`,
    );
}

/** An earlier bundle stays until the new one has loaded. */
async function install(bundle: Bundle, out: string, entry: string): Promise<Machine> {
  const unfinished = `${out}.${bundle.digest}.new`;
  try {
    exportBundle(unfinished, bundle);
    const application = dirname(realpathSync(entry));
    const machine = await loadBundle(unfinished, { application }).catch(({ cause }: Error) => {
      const hint = ". Add a file that the machine reads with --include, or give its package as --external";
      throw new UsageError(
        `${entry} does not run as a bundle: ${reasonOf(cause)}${codeOf(cause) === "ENOENT" ? hint : ""}`,
      );
    });
    if ((machine.fingerprint ?? machine.codeDigest) !== undefined)
      throw new UsageError(
        `${entry} exports a .wasm machine, whose file pins its code already: start it without a bundle`,
      );
    removeBundle(out);
    renameSync(unfinished, out);
    return machine;
  } finally {
    removeBundle(unfinished);
  }
}
