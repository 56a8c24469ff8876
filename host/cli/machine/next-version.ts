/** Builds a source as the successor of the machine that a cluster runs. */

import { isDeepStrictEqual } from "node:util";
import { type BuiltMachine, buildMachine } from "../../wasm-machine/compile.js";
import { type MachineFile, readMachineFile } from "../../wasm-machine/file.js";

const declarationsOf = ({ calls, enums, migration, texts, timers, variables }: MachineFile) => [
  calls,
  enums,
  migration,
  texts,
  timers,
  variables,
];

/** A source that has not changed gives the running file itself. So repeating a command makes no version, and runs no migration twice. */
export async function buildNextVersion(source: string, running: MachineFile): Promise<BuiltMachine> {
  const built = await buildMachine(source, running);
  const { bytes } = running;
  const isSame = bytes !== undefined && (await isUnchanged(source, readMachineFile(built.bytes), running));
  return isSame ? { bytes, warnings: [] } : built;
}

async function isUnchanged(source: string, next: MachineFile, running: MachineFile): Promise<boolean> {
  if (!isDeepStrictEqual(declarationsOf(next), declarationsOf(running))) return false;
  if (Buffer.compare(next.module, running.module) === 0) return true;
  // A first version has no code for taking over, so it only equals another first version.
  const mayBeFirst = (running.previous?.format ?? 1) === 1 && next.migration === undefined;
  return mayBeFirst && readMachineFile((await buildMachine(source)).bytes).sha256 === running.sha256;
}
