/** The evidence in docs/evidence/ is of the core that is built, so a change of the core must be proven again. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { firstSeedOf, UNTRACED } from "../../host/tools/evidence/first-pass.mjs";
import { summarizeMutants } from "../../host/tools/evidence/mutant-summary.mjs";
import {
  builtCore,
  coreRow,
  DIRECTORY,
  fileOf,
  missingPieces,
  PIECES,
  ROOT,
  summarizeBoards,
} from "../../host/tools/evidence/pieces.mjs";
import { summarizeReplicas } from "../../host/tools/evidence/replicas.mjs";
import { figuresOf, outcomeOf } from "../../sim/mutants/report.js";

const HINT = "`npm run evidence` says what is missing, and how to produce it";

/** The cores whose reports count. Between two releases, that includes the previous one, if the index says so. */
function provenCores(changelog: string, index: string): string[] {
  const previous = /are of the previous core,\s+`([0-9a-f]{64})`/.exec(index)?.[1];
  return previous !== undefined && /^## Unreleased$/m.test(changelog) ? [builtCore(), previous] : [builtCore()];
}

describe("the evidence", () => {
  const read = (file: string) => readFileSync(join(ROOT, file), "utf8");
  const cores = provenCores(read("CHANGELOG.md"), read(`${DIRECTORY}/README.md`));
  const coreOf = (piece: (typeof PIECES)[number]) => cores.find((core) => !missingPieces(core).includes(piece));

  it("has an index that names the built core", () => {
    expect(read(`${DIRECTORY}/README.md`), HINT).toContain(builtCore().slice(0, 12));
  });

  it("of a previous core never counts for a release", () => {
    const index = `These reports are of the previous core, \`${"0".repeat(64)}\`.`;
    expect(provenCores("## Unreleased\n", index)).toEqual([builtCore(), "0".repeat(64)]);
    expect(provenCores("## 9.0.0\n", index)).toEqual([builtCore()]);
    expect(provenCores("## Unreleased\n", "")).toEqual([builtCore()]);
  });

  it("has no report of another core", () => {
    const reports = readdirSync(join(ROOT, DIRECTORY)).filter((name) => /-[0-9a-f]{12}\.md$/.test(name));
    const isOfOther = (name: string) => !cores.some((core) => read(`${DIRECTORY}/${name}`).includes(coreRow(core)));
    expect(reports.length).toBeGreaterThan(0);
    expect(reports.filter(isOfOther), HINT).toEqual([]);
  });

  it("is complete", () => {
    const missing = PIECES.filter((piece) => coreOf(piece) === undefined).map(({ name }) => name);
    expect(missing, HINT).toEqual([]);
  });

  it.each(PIECES)("of $name names its release, its date, and the cause of each failure", (piece) => {
    const report = read(fileOf(piece, coreOf(piece) ?? builtCore()));
    expect(report).toMatch(/^\| sources \| .*release [\d.]+, commit `\w+` \|\n\| date \| \d{4}-\d\d-\d\d \|$/m);
    expect(report).not.toContain(UNTRACED);
  });

  it("does not count for another core, even one whose first digits are the same", () => {
    const other = builtCore().slice(0, 12).padEnd(64, "0");
    expect(missingPieces(other)).toEqual(PIECES.filter(({ isOfCore }) => isOfCore));
  });
});

it("each commit has seeds of its own, which fit 31 bits and lie above those that people type", () => {
  const seeds = ["00000000", "00000001", "00004e1f", "ffffffff"].map((digits) => firstSeedOf(digits.padEnd(40, "a")));
  expect(seeds).toEqual([10_000_000, 10_100_000, 2_009_900_000, 739_500_000]);
});

it("the report on mutants has a row for each check, and names the survivors", () => {
  const outcomes = (["caught", "nothing"] as const).map((outcome) => {
    const mutant = { name: outcome, rule: "A rule.", file: "a.ts", text: "a", instead: "b" };
    return outcomeOf(mutant, "host", new Map([["world", { ms: 2000, outcome, by: "" }]]));
  });
  const summary = summarizeMutants({ ...figuresOf(outcomes), outcomes });
  expect(summary).toMatch(/1 of 2 mutants.*`nothing` .*A rule. \| not traced.*of hosts \| 2 \| 1 \| 2.0 s \| 2.0 s/s);
});

it("the report on boards has a row for each seed that has failed", () => {
  const output = "Seed 7 hangs. Repeat it: a command\n\nSeeds 1 to 9 in 3 s, 0.33 s for each: 1 FAILED\n";
  expect(summarizeBoards(output)).toMatch(/\| 7 \| The run hangs.* \| not traced.*1 FAILED/s);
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
  expect(summary).toMatch(
    /1 of 1,000 runs.*\| 7 \| `history`: member 2 differs \| not traced.*replicas moved.*no digest \| 3/s,
  );
  expect(summary).not.toMatch(/evicted|its story/);
});
