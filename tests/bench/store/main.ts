/** `npm run bench -- --store`: starts store-life.ts as `metalraft serve` starts. */

import { fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { serverOptions } from "../../../host/cli/process/engine-options.js";

const missing = serverOptions();
if (missing.length > 0) {
  const execArgv = [...process.execArgv, ...missing];
  const [code] = await once(fork(fileURLToPath(import.meta.url), process.argv.slice(2), { execArgv }), "exit");
  process.exitCode = Number(code ?? 1);
} else {
  await import("./store-life.js");
}
