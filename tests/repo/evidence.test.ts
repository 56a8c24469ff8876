/** The evidence in docs/evidence/ is of the core that is built, so a change of the core must be proven again. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { summarizeMutants } from "../../host/tools/evidence/mutant-summary.mjs";
import { builtCore, coreRow, DIRECTORY, missingPieces, PIECES, ROOT } from "../../host/tools/evidence/pieces.mjs";
import { summarizeReplicas } from "../../host/tools/evidence/replicas.mjs";
import { summaryOf } from "../../sim/mutants/report.js";

const HINT = "`npm run evidence` says what is missing, and how to produce it";

describe("the evidence", () => {
  const core = builtCore();

  it("has no report of another core", () => {
    const reports = readdirSync(join(ROOT, DIRECTORY)).filter((name) => /-[0-9a-f]{12}\.md$/.test(name));
    const isOfOther = (name: string) => !readFileSync(join(ROOT, DIRECTORY, name), "utf8").includes(coreRow(core));
    expect(reports.length).toBeGreaterThan(0);
    expect(reports.filter(isOfOther), HINT).toEqual([]);
  });

  it("is complete", () => {
    expect(
      missingPieces(core).map(({ name }) => name),
      HINT,
    ).toEqual([]);
  });

  it("does not count for another core, even one whose first digits are the same", () => {
    const other = core.slice(0, 12).padEnd(core.length, "0");
    expect(missingPieces(other)).toEqual(PIECES.filter(({ isOfCore }) => isOfCore));
  });
});

it("the report on mutants has a row for each check that the mutation run prints", () => {
  const times = { medianMs: 2000, longestMs: 3000 };
  const checks = [{ check: "world", asked: 4, caught: 3, undecided: 1, ...times }] as const;
  const output = summaryOf({ mutants: 4, caught: 4, survivors: [], checks, ...times });
  expect(summarizeMutants(`a table\n\n${output}\n`)).toMatch(/4 of 4 mutants.*of hosts \| 4 \| 3 \| 2.0 s \| 3.0 s/s);
});

it("the report on replicas names failures, limits and missed paths, and no other counters", () => {
  const summary = summarizeReplicas({
    seed: 5,
    runs: 1000,
    virtualMs: 0,
    operations: 0,
    slowestRecovery: 0,
    probes: { "limit: no digest": 3, "sessions evicted": 9 },
    missed: ["replicas moved"],
    troubles: [],
    failures: [{ seed: 7, rule: "history", detail: "member 2 differs\nits story" }],
  });
  expect(summary).toMatch(/1 of 1,000 runs.*Seed 7 breaks `history`: member 2.*replicas moved.*no digest \| 3/s);
  expect(summary).not.toMatch(/evicted|its story/);
});
