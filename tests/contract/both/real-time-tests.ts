/** Makes tests from the scripts in real time, on one transport. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import type { TransportName } from "../../../sim/real-time/index.js";
import { RealTimeDriver } from "./real-time.js";
import type { Script } from "./script.js";
import { SCRIPTS } from "./scripts/index.js";

/** A core with a rule removed is tested without time, where a script that never ends is noticed at once. */
const IS_MUTANT = process.env["METALRAFT_MODULE"] !== undefined;
/** For one script, in ms: several waits that reach their limit. */
const TIMEOUT = 120_000;

/** Where the nodes of a script store their data. */
export type Memory = "in memory" | "on disk";

export function tellInRealTime(transport: TransportName, memory: Memory): void {
  describe.skipIf(IS_MUTANT)(`scripts in real time over ${transport}, ${memory}`, () => {
    for (const [subject, scripts] of Object.entries(SCRIPTS)) {
      describe(subject, () => {
        for (const script of scripts) it.concurrent(script.title, () => tell(script, transport, memory), TIMEOUT);
      });
    }
  });
}

async function tell(script: Script, transport: TransportName, memory: Memory): Promise<void> {
  const directory = memory === "on disk" ? mkdtempSync(join(tmpdir(), "metalraft-script-")) : undefined;
  const c = new RealTimeDriver(transport, script.setting, directory);
  try {
    await c.cluster.start();
    await script.tell(c);
    expect(c.cluster.failures).toEqual([]);
    expect(c.cluster.checker.broken).toEqual([]);
  } finally {
    await c.cluster.stop();
    if (directory !== undefined) rmSync(directory, { recursive: true, force: true });
  }
}
