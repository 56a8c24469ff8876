/** `metalraft sim --shrink`: the shortest trace that breaks the same rule. */

import { shellWord } from "../../host/base/text.js";
import { tell } from "../../host/cli/process/output.js";
import type { OpenCore } from "../engines/engines.js";
import { drawTrace, shrinkTrace, type Trace, writeTrace } from "../trace/index.js";
import { onCore } from "./core.js";
import { Progress } from "./progress.js";

/** Reports that there is nothing to shrink. */
export function tellSound(file: string): void {
  tell(`no rule is broken: nothing is written to ${file}`);
}

/**
 * Writes the shortest trace that breaks the same rule, and returns it.
 * @param name the value of `--core`
 */
export function writeShrunk(file: string, trace: Trace, core: OpenCore, name: string): Trace {
  const on = onCore(name);
  const progress = new Progress();
  const {
    isMinimal,
    replays,
    trace: shrunk,
  } = shrinkTrace(trace, core, {
    onProgress: (steps) => progress.update(undefined, `shrinking: ${steps} steps left`),
  });
  progress.clear();
  writeTrace(file, shrunk);
  const much = isMinimal ? "none of them can be removed" : "the search was stopped early";
  tell(`${trace.steps.length} steps shrunk to ${shrunk.steps.length} in ${replays} replays, ${much}`);
  tell(`to see it: metalraft sim --trace ${shellWord(file)} --diagram${on}`);
  for (const line of drawTrace(shrunk, core)) tell(line);
  tell(`to see it in a browser: metalraft sim --trace ${shellWord(file)} --explore${on}`);
  return shrunk;
}
