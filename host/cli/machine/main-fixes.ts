/** A project's `main/` belongs to its user. An update replaces no edited file, and names the fixes that are missing. */

import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readIfThere } from "../../base/text-file.js";

/**
 * The fixes of the example's `main/`. Each is recognized by a name that came with it, which survives the user's own
 * edits. Add a row for each new fix.
 */
const FIXES = [
  { file: "pins.c", name: "metalraft_replica_is_time_settled", fault: "an output can come on again after a power cut" },
  { file: "pins.c", name: "closed_ticks", fault: "mains noise can count as a press" },
  { file: "pins.c", name: "CHATTER_BURST", fault: "a chattering contact wears out the flash" },
  { file: "pins.c", name: "metalraft_replica_machine_version", fault: "a deployed version gets no levels from inputs" },
  { file: "main.c", name: "wifi_monitor", fault: "a board that its access point forgets never reconnects" },
  { file: "commands.c", name: "member_stop", fault: "a board may keep restarting its Wi-Fi after erase log" },
] as const;

/** The files that make up the restart of Wi-Fi, and the SHA-256 of their texts in the releases 0.8.0 to 1.2.0. */
const WIFI_FILES = ["Kconfig.projbuild", "main.c", "member.c", "member.h", "wifi.c", "wifi.h"];
const UNEDITED_SHA256 = "0e96fbaef131215201add818f0b776f13d11e842f34f5fb80826fbf62f1eec76";

const HINT = "rename main to main.old, run this again, and copy your own edits into the new main";

/** A C file may have comments in any encoding, and Git may have converted its line ends. */
const textIn = (directory: string, file: string) =>
  new TextDecoder().decode(readIfThere(join(directory, file))).replaceAll("\r\n", "\n");

/**
 * Gives an older `main/` the restart of Wi-Fi, unless the user has edited one of the files that it changes.
 * @returns the names of the replaced files
 */
export function updateMain(directory: string, example: string): readonly string[] {
  const texts = WIFI_FILES.map((file) => textIn(directory, file)).join("");
  if (createHash("sha256").update(texts).digest("hex") !== UNEDITED_SHA256) return [];
  for (const file of WIFI_FILES) writeFileSync(join(directory, file), readFileSync(join(example, file)));
  return WIFI_FILES;
}

/** Returns a warning if a project's `main/` lacks fixes that the example has. */
export function checkMain(directory: string): string[] {
  const textOf = (file: string) => textIn(directory, file);
  if (textOf("pins.c") === "") return [`main/ lacks the console's commands output and input. To get them, ${HINT}`];
  const faults = FIXES.filter(({ file, name }) => !textOf(file).includes(name)).map(({ fault }) => fault);
  return faults.length === 0 ? [] : [`main/ lacks later fixes: ${faults.join("; ")}. To get them, ${HINT}`];
}
