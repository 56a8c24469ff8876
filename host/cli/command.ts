/** The `metalraft` command, as a process. */

import { survivePipes } from "./process/output.js";
import { runCommand } from "./program.js";

survivePipes();
await runCommand(process.argv.slice(2));
