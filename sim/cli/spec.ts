/** `metalraft sim --spec-trace`: writes a run for TLC, which checks it against the specification in docs/spec/. */

import { writeFileSync } from "node:fs";
import { shellWord } from "../../host/base/text.js";
import { tell } from "../../host/cli/process/output.js";
import type { CoreUnderTest } from "../index.js";
import { recordSpecTrace } from "../spec/record.js";
import { formatSpecTrace } from "../spec/trace.js";
import type { Trace } from "../trace/index.js";

export function writeSpecTrace(file: string, trace: Trace, core: CoreUnderTest): void {
  const recorded = recordSpecTrace(trace, core);
  writeFileSync(file, formatSpecTrace(recorded));
  tell(`${recorded.lines.length} lines written. In a clone, run: node host/tools/tlc.mjs --trace ${shellWord(file)}`);
}
