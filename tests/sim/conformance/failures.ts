import { onTestFinished, vi } from "vitest";
import type { ConformanceCase } from "../../../sim/conformance/case.js";

/** Runs a suite on a virtual clock, up to its first failure. Returns the name and the error of that case. */
export async function firstFailure(cases: readonly ConformanceCase[]): Promise<string | undefined> {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  for (const { name, run } of cases) {
    const [outcome] = await Promise.allSettled([run(), vi.runAllTimersAsync()]);
    if (outcome.status === "rejected") return `${name}: ${outcome.reason}`;
  }
  return undefined;
}
