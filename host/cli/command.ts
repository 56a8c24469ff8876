/** The `metalraft` command, as a process. */

import { guardOutput } from "./process/output.js";
import { runCommand } from "./program.js";

guardOutput();
await runCommand(process.argv.slice(2));
