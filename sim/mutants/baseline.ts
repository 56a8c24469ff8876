/**
 * A catch counts only if the same check passes without the mutant. The hosts' test files take too long to run whole
 * for that, so only what has caught a mutant runs again.
 */

import type { HostCheck, HostSelection } from "./checks.js";
import type { HostMutant } from "./mutant.js";
import type { Outcome } from "./report.js";

const escaped = (text: string) => text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");

/** The checks that must pass on the unchanged hosts: one for each kind of world, and one for each test file, that has caught a mutant. */
export function baselineOfHosts(
  mutants: readonly HostMutant[],
  outcomes: readonly Outcome[],
): [HostCheck, HostSelection][] {
  const worlds = new Map<string, HostSelection>();
  const titles = new Map<string, Set<string>>();
  for (const { name, replicas = false, servers = false } of mutants) {
    const findings = outcomes.find((outcome) => outcome.name === name)?.findings;
    if (findings?.world?.outcome === "caught") worlds.set(`${replicas} ${servers}`, { replicas, servers, tests: [] });
    const test = findings?.tests?.test;
    if (test !== undefined)
      titles.set(test.file, (titles.get(test.file) ?? new Set<string>()).add(escaped(test.title)));
  }
  const checks: [HostCheck, HostSelection][] = [...worlds.values()].map((selection) => ["world", selection]);
  for (const [file, patterns] of titles) checks.push(["tests", { tests: [file], title: [...patterns].join("|") }]);
  return checks;
}
