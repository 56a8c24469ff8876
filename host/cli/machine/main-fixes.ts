/** A project's `main/` belongs to its user. An update leaves it alone, and names the fixes that are missing. */

import { join } from "node:path";
import { readTextIfThere } from "../../storage/fs/small-file.js";

/**
 * The fixes of the example's `main/`. Each is recognized by a name that came with it, which survives the user's own
 * edits. Add a row for each new fix.
 */
const FIXES = [
  { file: "pins.c", name: "metalraft_replica_is_time_settled", fault: "an output can come on again after a power cut" },
  { file: "pins.c", name: "closed_ticks", fault: "mains noise can count as a press" },
  { file: "pins.c", name: "CHATTER_BURST", fault: "a chattering contact wears out the flash" },
  { file: "pins.c", name: "metalraft_replica_machine_version", fault: "a deployed version gets no levels from inputs" },
  {
    file: "pins.c",
    name: "rounds_since_false",
    fault: "after a power cut, outputs ignore commands until all timers have ended",
  },
  { file: "main.c", name: "wifi_monitor", fault: "a board that its access point forgets never reconnects" },
  { file: "commands.c", name: "member_stop", fault: "a board may keep restarting its Wi-Fi after erase log" },
] as const;

const HINT = "rename main to main.old, run this again, and copy your own edits into the new main";

/** Returns a warning if a project's `main/` lacks fixes that the example has. */
export function checkMain(directory: string): string[] {
  // A C file may have comments in any encoding.
  const textOf = (file: string) => readTextIfThere(join(directory, file)) ?? "";
  if (textOf("pins.c") === "") return [`main/ lacks the console's commands output and input. To get them, ${HINT}`];
  const faults = FIXES.filter(({ file, name }) => !textOf(file).includes(name)).map(({ fault }) => fault);
  return faults.length === 0 ? [] : [`main/ lacks later fixes: ${faults.join("; ")}. To get them, ${HINT}`];
}
