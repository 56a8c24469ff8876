/** `npm run bench -- --instructions`: prints the table of instructions. */

import { tableOf } from "./instructions.js";

process.stdout.write(`${tableOf()}\n`);
