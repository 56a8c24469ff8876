/** The hint for a missing program fits the system. */

import { existsSync } from "node:fs";
import { expect, it, onTestFinished, vi } from "vitest";
import { allowInstalling, missingOf } from "../../host/tools/packages.mjs";

const isThere = async () => false;
const TOOLS = [
  { name: "a C compiler", isThere, packages: ["gcc", "libc6-dev"] },
  { name: "cargo", isThere, packages: [], otherwise: "rustup" },
];
const ELSEWHERE = "your package manager (a C compiler), and rustup";

it.each([
  ["darwin", ELSEWHERE],
  ["linux", existsSync("/usr/bin/apt-get") ? "apt-get install -y gcc libc6-dev && rustup" : ELSEWHERE],
] as const)("on %s, it names apt-get only if that exists", async (platform, hint) => {
  allowInstalling(false);
  const spy = vi.spyOn(process, "platform", "get").mockReturnValue(platform);
  onTestFinished(() => spy.mockRestore());
  expect(await missingOf(TOOLS)).toBe(hint);
});
