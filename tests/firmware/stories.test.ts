/** The stories of firmware/node/test/story.h: boards in one process, at their limits and in rare situations. */

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { built } from "./consoles.js";

const FILES = [1, 2, 3, "large"].map((version) => built(`machines/tally-${version}.wasm`));

describe.each(["limits", "absence", "overlaps"])("%s: boards", (name) => {
  const program = built(`posix-fast/metalraft-${name}-test`);
  const isBuilt = existsSync(program);
  const stories = isBuilt ? execFileSync(program, { encoding: "utf8" }).trim().split("\n") : ["are not built"];

  it.skipIf(!isBuilt).each(stories)("%s", (story) => {
    const { status, stderr } = spawnSync(program, [story, ...FILES], { encoding: "utf8", timeout: 240_000 });
    expect(status, stderr).toBe(0);
  });
});
