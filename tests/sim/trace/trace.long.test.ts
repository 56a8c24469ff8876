/** Traces: a recorded run repeats, and a violation shrinks to a trace that a person can read. */

import { describe, expect, it } from "vitest";
import { MessageKind } from "../../../host/core/abi.js";
import { runSimulation } from "../../../sim/core-world/run.js";
import { V8Core } from "../../../sim/engines/v8-core.js";
import { formatTrace, parseTrace, recordRun, replayTrace, shrinkTrace, TraceError } from "../../../sim/trace/index.js";
import { rerecord } from "../../../sim/trace/record.js";
import { byExtent, INCLUDES_ALL_TIER } from "../../support/extent.js";
import { FalsifiedCore, type Falsify, withoutBarrier } from "../core-world/falsified-core.js";

/** Longest trace that a person reads with pleasure. */
const READABLE = 40;
const LAST_SEED = 30;

describe("a trace", () => {
  it.each([1, 2, 3, 4, 5, 6])("of seed %i is replayed to the same digest, and recording changes nothing", (seed) => {
    const options = { seed, nodes: 2 + seed, steps: byExtent({ quick: 2000, all: 6000 }), liveness: seed % 2 === 0 };
    const { result, trace } = recordRun(options);
    const { wallMs: _, ...plain } = runSimulation(options);
    expect(result).toMatchObject(plain);
    const read = parseTrace(formatTrace(trace), "trace");
    expect(read).toEqual(trace);
    const replayed = replayTrace(read, new V8Core());
    expect(replayed).toMatchObject({ digest: result.digest, steps: result.steps, skipped: 0 });
    expect(replayed.verdict).toMatchObject({ rule: result.rule, recovery: result.recovery });
  });

  it("from which steps were removed goes on; an exact one says which line does not apply", () => {
    const { trace } = recordRun({ seed: 5, nodes: 3, steps: 3000 });
    const steps = trace.steps.filter((_, i) => i % 10 !== 9);
    expect(() => replayTrace({ ...trace, steps }, new V8Core())).toThrow(
      /^line \d+ does not apply \(\{"do":.*set "exact":false/,
    );
    const { skipped, verdict } = replayTrace({ ...trace, steps, exact: false }, new V8Core());
    expect(skipped).toBeGreaterThan(0);
    expect(verdict.rule).toBeNull();
  });

  it("whose weights lack a later kind of step never draws it", () => {
    const text = formatTrace(recordRun({ seed: 5, nodes: 3, steps: 10 }).trace);
    const stored = text.replace(/,"leaderQuery":\d+/, "");
    expect(stored).not.toBe(text);
    expect(parseTrace(stored, "t").settings.weights.leaderQuery).toBe(0);
  });

  it("of another version is refused as one", () => {
    const later = formatTrace(recordRun({ seed: 5, nodes: 3, steps: 10 }).trace).replace('Trace":1', 'Trace":2');
    expect(() => parseTrace(later, "t")).toThrow("this is version 2 of the format, and 1 is known here");
  });

  it("that is damaged is refused with the line and the field", () => {
    const { trace } = recordRun({ seed: 5, nodes: 3, steps: 10 });
    const text = formatTrace(trace);
    const lines = text.trimEnd().split("\n");
    const damaged = (line: number, damage: (text: string) => string) =>
      lines.map((one, i) => (i === line ? damage(one) : one)).join("\n");
    expect(() => parseTrace("", "t")).toThrow(TraceError);
    expect(() =>
      parseTrace(
        damaged(3, () => "{"),
        "t",
      ),
    ).toThrow("t, line 4: this is not JSON: {");
    expect(() =>
      parseTrace(
        damaged(3, () => '{"do":"JUMP"}'),
        "t",
      ),
    ).toThrow("t, line 4: do: ");
    expect(() =>
      parseTrace(
        damaged(0, (one) => one.replace('"seed":5', '"seed":-5')),
        "t",
      ),
    ).toThrow("settings.seed");
    expect(() =>
      parseTrace(
        damaged(0, (one) => one.replace('"metalraftTrace":1', '"metalraftTrace":9')),
        "t",
      ),
    ).toThrow("t, line 1 (the header): metalraftTrace");
  });
});

const FALSIFIED: readonly (readonly [string, string, Falsify])[] = [
  ["a vote without a barrier", "durable before sent", withoutBarrier(MessageKind.VOTE_REPLY)],
  ["an acknowledgement without a barrier", "durable before sent", withoutBarrier(MessageKind.APPEND_REPLY)],
  ["a truncation that is left out", "append order", () => ({ truncate: () => 0 })],
  [
    "an entry that is applied twice",
    "apply order",
    (effects) => ({ apply: (...args) => effects.apply(...args) + effects.apply(...args) }),
  ],
  [
    "a refused read that is answered",
    "linearizable reads",
    (effects) => ({ reads: (ticket, index) => effects.reads(ticket, index, true) }),
  ],
];

/** Goes through seeds until a run shrinks to what a person can read: how far it does depends on how the rule broke. */
function shrinkReadable(core: FalsifiedCore, rule: string) {
  for (let seed = 7; seed <= LAST_SEED; seed++) {
    const { trace } = recordRun({ seed, nodes: 3, steps: 50_000, core, membership: "voters" });
    if (trace.rule !== rule) continue;
    const shrunk = shrinkTrace(trace, core);
    if (shrunk.trace.steps.length < READABLE) return { shrunk, trace };
  }
  throw new Error(`no run up to seed ${LAST_SEED} breaks "${rule}" and shrinks to less than ${READABLE} steps`);
}

describe("shrinking", () => {
  // For the truncation, the search for a short run takes over a minute.
  it.each(FALSIFIED.filter(([name]) => INCLUDES_ALL_TIER || !name.includes("truncation")))(
    "%s leaves what a person can read",
    (_, rule, falsify) => {
      const core = new FalsifiedCore(falsify);
      const { shrunk, trace } = shrinkReadable(core, rule);
      expect(shrunk.trace.rule).toBe(rule);
      expect(shrunk.isMinimal).toBe(true);
      expect(shrunk.trace.steps.length).toBeLessThan(Math.min(READABLE, trace.steps.length));
      expect(replayTrace(shrunk.trace, core).verdict.rule).toBe(rule);
      expect(replayTrace({ ...shrunk.trace, exact: false }, new V8Core()).verdict.rule).toBeNull();
    },
  );

  it("says only of what was tried that no single step can be left out", () => {
    const core = new FalsifiedCore(withoutBarrier(MessageKind.APPEND_REPLY));
    // Where the last that it could do was to make a step simpler, and another one needless.
    const { trace } = recordRun({ seed: 2, nodes: 3, steps: 50_000, core, membership: "voters" });
    const shrunk = shrinkTrace(trace, core);
    expect(shrunk.isMinimal).toBe(true);
    const { steps } = shrunk.trace;
    const needless = steps.filter((left) => {
      const one = rerecord({ ...shrunk.trace, steps: steps.filter((step) => step !== left) }, core).trace;
      return one.rule === trace.rule && one.steps.length < steps.length;
    });
    expect(needless).toEqual([]);
  });

  it("a trace that breaks nothing is refused", () => {
    const { trace } = recordRun({ seed: 7, nodes: 3, steps: 100 });
    expect(() => shrinkTrace(trace, new V8Core())).toThrow(TraceError);
  });
});
