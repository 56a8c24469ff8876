/** `metalraft machine`: builds and checks state machines as `.wasm` files. */

import { createHash } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { basename, extname, resolve } from "node:path";
import { Command } from "#included/commander";
import { reasonOf } from "../../base/fs-errors.js";
import { compileMachine } from "../../wasm-machine/compile.js";
import { At, MAX_MEMORY_BYTES, MAX_STACK_BYTES } from "../../wasm-machine/layout.js";
import { verifyMachine } from "../../wasm-machine/verify.js";
import { say, sayJson, UsageError } from "../process/output.js";

const HELP = `
Examples:
  metalraft machine build thermostat.ts      writes thermostat.wasm
  metalraft machine check thermostat.wasm
  metalraft boards --machine thermostat.wasm

The source is AssemblyScript that exports apply() and query(). The same file runs in Node, in the simulator and on boards.
docs/guide/wasm-machines.md has the interface and the limits.`;

export function machineCommand(): Command {
  const build = new Command("build")
    .description("compile a machine from AssemblyScript, and check it")
    .argument("<source>", "the .ts file")
    .option("-o, --output <file>", "the file to write (default: the source's name with .wasm, in this directory)")
    .option("--json", "print the result as JSON")
    .action(
      async (
        source: string,
        { json, output = `${basename(source, extname(source))}.wasm` }: { json?: true; output?: string },
      ) => {
        if (resolve(output) === resolve(source))
          throw new UsageError(`${source} would be overwritten: give a .ts file, and another --output`);
        const bytes = await naming(source, () => compileMachine(source));
        await naming(output, () => writeFile(output, bytes));
        describe(output, bytes, json);
      },
    );
  const check = new Command("check")
    .description("check that a file is a machine, and show its sizes")
    .argument("<file>", "the .wasm file")
    .option("--json", "print the result as JSON")
    .action((file: string, { json }: { json?: true }) =>
      naming(file, async () => describe(file, await readFile(file), json)),
    );
  return new Command("machine").addCommand(build).addCommand(check).addHelpText("after", HELP);
}

/** Names the file in an error. */
async function naming<Result>(file: string, action: () => Promise<Result>): Promise<Result> {
  try {
    return await action();
  } catch (error) {
    throw new UsageError(`${file}: ${reasonOf(error)}`);
  }
}

function describe(file: string, bytes: Uint8Array, json = false): void {
  const { memoryBytes, stackBytes } = verifyMachine(bytes);
  const sha256 = createHash("sha256").update(bytes).digest("hex");
  const stateBytes = memoryBytes - At.STATE;
  if (json) {
    sayJson({ file, bytes: bytes.length, stateBytes, stackBytes, sha256 });
    return;
  }
  say(`${file}: ${bytes.length} bytes, sha256 ${sha256}`);
  say(`  state ${stateBytes} of ${MAX_MEMORY_BYTES - At.STATE} bytes, stack about ${stackBytes} of ${MAX_STACK_BYTES}`);
}
