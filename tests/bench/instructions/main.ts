/** `npm run bench` with `--instructions`, `--peers` or `--tls`. */

import { tableOf } from "./instructions.js";
import { comparePeers } from "../peers/main.js";
import { BenchError } from "../programs.js";
import { compareTls } from "../tls/main.js";

function measure(flag: string | undefined): string | Promise<string> {
  if (flag === "--peers") return comparePeers();
  return flag === "--tls" ? compareTls() : tableOf();
}

try {
  process.stdout.write(`${await measure(process.argv[2])}\n`);
} catch (error) {
  if (!(error instanceof BenchError)) throw error;
  process.stderr.write(`metalraft: ${error.message}\n`);
  process.exitCode = 1;
}
