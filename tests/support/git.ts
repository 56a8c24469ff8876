import { spawnSync } from "node:child_process";
import type { TestContext } from "vitest";

const hasGit = spawnSync("git", ["--version"]).status === 0;

/** Skips a test on a computer without git. The run prints the reason. */
export function skipWithoutGit({ skip }: Pick<TestContext, "skip">): void {
  skip(!hasGit, "it needs git");
}
