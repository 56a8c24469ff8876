/** The mutation run: the selection of checks, the runs of whole hosts, and the report. */

import { join } from "node:path";
import { afterEach, describe, expect, it, vi } from "vitest";
import type { HostMachine } from "../../../sim/host-world/kv/checked-kv-machine.js";
import { HostBaseline } from "../../../sim/mutants/baseline.js";
import type { CheckName } from "../../../sim/mutants/checks.js";
import type { Finding } from "../../../sim/mutants/finding.js";
import { Journal } from "../../../sim/mutants/journal.js";
import { figuresOf, type Outcome, outcomeOf, summaryOf, tableOf } from "../../../sim/mutants/report.js";
import { main } from "../../../sim/mutants/run.js";
import { inWorkshop } from "../../../sim/mutants/workshop.js";
import { findInWorlds, namedWorlds } from "../../../sim/mutants/worlds.js";

const NOTHING: Finding = { ms: 9000, outcome: "nothing", by: "" };
const caughtIn = (ms: number): Finding => ({ ms, outcome: "caught", by: "a rule" });

const MUTANT = { rule: "A rule.", file: "a.ts", text: "a", instead: "b", tests: ["a.test.ts", "b.test.ts"] };

function outcome(name: string, ...findings: readonly (readonly [CheckName, Finding])[]): Outcome {
  return outcomeOf({ ...MUTANT, name }, "host", new Map(findings));
}

const OUTCOMES = [
  outcome("one", ["world", caughtIn(1000)]),
  outcome("two", ["world", { ms: 240_000, outcome: "undecided", by: "no end" }], ["tests", caughtIn(7000)]),
  outcome("three", ["world", NOTHING], ["tests", NOTHING]),
  outcome("four", ["world", caughtIn(3000)], ["tests", caughtIn(8000)]),
];

describe("figures", () => {
  it("count what each check caught, and the times to the first catch", () => {
    expect(figuresOf(OUTCOMES)).toEqual({
      mutants: 4,
      caught: 3,
      medianMs: 3000,
      longestMs: 7000,
      survivors: ["three"],
      checks: [
        { check: "world", asked: 4, caught: 2, undecided: 1, medianMs: 2000, longestMs: 3000 },
        { check: "tests", asked: 3, caught: 2, undecided: 0, medianMs: 7500, longestMs: 8000 },
      ],
    });
    expect(figuresOf([])).toMatchObject({ mutants: 0, caught: 0, medianMs: 0, longestMs: 0, checks: [] });
  });

  it("are told to a person", () => {
    expect(summaryOf(figuresOf(OUTCOMES)).split("\n")).toEqual([
      "3 of 4 caught, in 3.0 s by the median, 7.0 s at most",
      "world: 2 of the 4 it was asked about, in 2.0 s by the median, 3.0 s at most, undecided about 1",
      "tests: 2 of the 3 it was asked about, in 7.5 s by the median, 8.0 s at most",
      "survivors: three",
    ]);
  });

  it("stand below a table with a column for each check", () => {
    const [head, , one, two] = tableOf(OUTCOMES, ["world", "tests"]).split("\n");
    expect(head).toBe("| mutant | caught by | world | tests | what noticed |");
    expect(one).toBe("| one | world | 1.0 s | - | a rule |");
    expect(two).toBe("| two | tests | ? 240.0 s | 7.0 s | a rule |");
  });
});

describe("the baseline of the hosts", () => {
  const mutant = { ...MUTANT, name: "one", replicas: true };
  const failed = { ...caughtIn(1), test: { file: "b.test.ts", title: "open() fails" } };

  it("runs each kind of world and each test that has caught a mutant, once", async () => {
    const check = vi.fn(async () => NOTHING);
    const baseline = new HostBaseline(check);
    for (const finding of [NOTHING, caughtIn(1), failed, caughtIn(2), failed]) await baseline.confirm(mutant, finding);
    expect(check.mock.calls).toEqual([
      ["world", { replicas: true, servers: false, tests: [] }],
      ["tests", { tests: ["b.test.ts"], title: "open\\(\\) fails" }],
    ]);
  });

  it("refuses the first catch by a test that fails anyway", async () => {
    await expect(new HostBaseline(async () => failed).confirm(mutant, failed)).rejects.toThrow(
      "fails without a mutant",
    );
  });
});

it("a resumed run tests only the mutants that have not been caught", () =>
  inWorkshop(async (directory) => {
    const tested: string[] = [];
    const run = async (outcomes: readonly Outcome[]) => {
      const journal = new Journal<Outcome>(join(directory, "journal.jsonl"), ({ caughtBy }) => caughtBy !== null);
      const test = async (outcome: Outcome) => {
        tested.push(outcome.name);
        return outcome;
      };
      return Promise.all(outcomes.map((outcome) => journal.outcomeOf(outcome.name, () => test(outcome))));
    };
    await run(OUTCOMES.slice(0, 3));
    expect(await run(OUTCOMES)).toEqual(OUTCOMES);
    expect(tested).toEqual(["one", "two", "three", "three", "four"]);
  }));

describe("arguments", () => {
  afterEach(() => void vi.restoreAllMocks());

  /** The output of a mutation run, and its status. */
  async function runMutants(...args: string[]): Promise<{ status: number; text: string }> {
    let text = "";
    const write = (chunk: unknown) => {
      text += String(chunk);
      return true;
    };
    vi.spyOn(process.stdout, "write").mockImplementation(write);
    vi.spyOn(process.stderr, "write").mockImplementation(write);
    return { status: await main(args), text };
  }

  it("name checks, and those mutants are tested that one of them is about", async () => {
    const names = async (checks: string) => (await runMutants("--list", "--checks", checks)).text;
    expect(await names("world")).toContain("wal-skips-fsync: ");
    expect(await names("world")).not.toContain("learner-counted: ");
    expect(await names("checker")).toContain("learner-counted: ");
    expect(await names("checker")).not.toContain("wal-skips-fsync: ");
    const both = await names("tests,contract");
    expect(both).toContain("wal-skips-fsync: ");
    expect(both).toContain("learner-counted: ");
  });

  it.each([
    [["--checks", "luck"], '"luck" is not a check: there are contract, simulator, checker, world, tests'],
    [["--core", "--checks", "world"], 'no mutant that world tests has "" in its name'],
    [["--only", "no-such-rule"], 'has "no-such-rule" in its name'],
    [["--worlds", "0"], "--worlds is 0, and must be 1 or more"],
  ])("%j are refused", async (args, message) => {
    const { status, text } = await runMutants(...args);
    expect(status).toBe(2);
    expect(text).toContain(message);
  });
});

describe("worlds", () => {
  it("are as many as asked for, and no two the same", () => {
    const worlds = [...namedWorlds(100)];
    expect(new Set(worlds.map(({ name }) => name)).size).toBe(100);
    expect(worlds.filter(({ name }) => name.startsWith("swarm")).length).toBeGreaterThan(2);
    expect(worlds.map(({ settings }) => settings)).toEqual([...namedWorlds(100)].map(({ settings }) => settings));
  });

  const settings = { seed: 1, nodes: 3, steps: 500, faults: new Map() };

  it("are silent about sound hosts", async () => {
    expect(await findInWorlds([{ name: "sound", settings }])).toBeUndefined();
  });

  it("end with the first in which a rule is broken", async () => {
    const machine = (inner: HostMachine) => Object.assign(inner, { get: () => undefined });
    const broken = { ...settings, sabotage: { machine } };
    const worlds = [
      { name: "sound", settings },
      { name: "blind", settings: broken },
    ];
    expect(await findInWorlds(worlds)).toMatch(/^linearizability: .*\(blind\)$/);
  });
});
