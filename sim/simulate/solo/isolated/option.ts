/** Checks the option `machineFile`. */

import { existsSync } from "node:fs";
import { fileURLToPath, pathToFileURL } from "node:url";
import { workerData } from "node:worker_threads";
import { kindOf } from "../../../../host/base/checks.js";
import { isUrl } from "../../../../host/base/realms.js";

export interface MachineFile {
  readonly url: string;
  /** Whether the file is that of the command line, or a bundle. It need not load several times at once: it may listen on a port. */
  readonly isImplied: boolean;
}

const ADVICE = 'give the module that exports the machine, such as new URL("./bank.js", import.meta.url)';

export function checkMachineFile(file: unknown, isImplied: boolean): MachineFile | undefined {
  if (file === undefined) return undefined;
  // Each member would start members of its own, without end.
  if (workerData?.isolatedMember !== undefined)
    throw new Error("it calls simulate: move the machine to a module of its own");
  if (typeof file !== "string" && !isUrl(file)) throw new TypeError(`machineFile is ${kindOf(file)}: ${ADVICE}`);
  const url = String(file).startsWith("file:") ? new URL(file) : pathToFileURL(String(file));
  if (!existsSync(url)) throw new RangeError(`machineFile ${fileURLToPath(url)} does not exist: ${ADVICE}`);
  return { url: url.href, isImplied };
}
