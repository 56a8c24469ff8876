/** Makes tests from the stories in real time, on one transport. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import type { TransportName } from "../../../sim/real-time/index.js";
import { RealTimeDriver } from "./real-time.js";
import { STORIES } from "./stories/index.js";
import type { Story } from "./story.js";

/** A core with a rule removed is tested without time, where a story that never ends is noticed at once. */
const IS_MUTANT = process.env["METALRAFT_MODULE"] !== undefined;
/** For one story, in ms: several waits that reach their limit. */
const TIMEOUT = 120_000;

/** Where the nodes of a story store their data. */
export type Memory = "in memory" | "on disk";

export function tellInRealTime(transport: TransportName, memory: Memory): void {
  describe.skipIf(IS_MUTANT)(`scripts in real time over ${transport}, ${memory}`, () => {
    for (const [subject, stories] of Object.entries(STORIES)) {
      describe(subject, () => {
        for (const story of stories) it.concurrent(story.title, () => tell(story, transport, memory), TIMEOUT);
      });
    }
  });
}

async function tell(story: Story, transport: TransportName, memory: Memory): Promise<void> {
  const directory = memory === "on disk" ? mkdtempSync(join(tmpdir(), "metalraft-story-")) : undefined;
  const c = new RealTimeDriver(transport, story.setting, directory);
  try {
    await c.cluster.start();
    await story.tell(c);
    expect(c.cluster.failures).toEqual([]);
    expect(c.cluster.checker.broken).toEqual([]);
  } finally {
    await c.cluster.stop();
    if (directory !== undefined) rmSync(directory, { recursive: true, force: true });
  }
}
