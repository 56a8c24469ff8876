/** A Node member's typed commands by seeds, on a virtual clock. Its entries are refused, lost, doubled and late, and it restarts. */

import fc from "fast-check";
import { expect, it, onTestFinished, vi } from "vitest";
import { BoardCalls, type BoardCallsOptions } from "../../../host/boards/board-calls.js";
import { BoardMachine } from "../../../host/boards/board-machine.js";
import type { BoardMember } from "../../../host/boards/board-member.js";
import { BusyError, OutcomeUnknownError, type RaftError } from "../../../host/node/errors.js";
import { buildTallies, COMPILE_TIMEOUT, type Tally } from "../wasm-machine/sources.js";

/** Each adds a power of 4, so the total's digits count how often it has run. */
const COMMANDS = 12;
const FAULTS = ["none", "busy", "lost", "unanswered", "late copies", "switch"] as const;

it("take effect as often as their outcomes say", { timeout: COMPILE_TIMEOUT }, async () => {
  const [, { program }] = await buildTallies();
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const seen = new Set<string>();
  const run = async (drawn: readonly (typeof FAULTS)[number][]) => {
    const faults = [...drawn];
    const machine = new BoardMachine(program, () => undefined);
    const sent: Uint8Array[] = [];
    let index = 0;
    const apply = (entry: Uint8Array) => machine.apply(entry, { index: ++index });
    const propose = async (entry: Uint8Array) => {
      const fault = faults.shift();
      if (fault === "busy") throw new BusyError();
      if (fault === "late copies") sent.forEach(apply);
      if (fault === "switch" && machine.names.next) apply(machine.rehearse(index + 1));
      sent.push(entry);
      if (fault === "unanswered") apply(entry);
      if (fault === "lost" || fault === "unanswered") throw new OutcomeUnknownError(fault);
      return apply(entry);
    };
    const node = { isLeader: true, status: { id: 1, applied: 0 } } as BoardCallsOptions["node"];
    const start = () =>
      new BoardCalls({ node, machine, propose, rpc: { request: vi.fn() }, timeout: 120, stopReason: () => undefined });
    let calls = start();
    const patterns: string[] = [];
    for (let at = 0; at < COMMANDS; at++) {
      if (at % 4 === 0) calls = start();
      const { add } = calls.callers("command") as BoardMember<Tally>["commands"];
      const pattern = add({ amount: 4 ** at }).then(
        () => "1",
        (error: RaftError) => (error.definite ? "0" : "[01]"),
      );
      await vi.runAllTimersAsync();
      patterns.unshift(await pattern);
      seen.add(await pattern);
    }
    sent.forEach(apply);
    const total = await (calls.callers("query") as BoardMember<Tally>["queries"]).total(undefined, {
      consistency: "local",
    });
    expect(total.toString(4).padStart(COMMANDS, "0")).toMatch(new RegExp(`^${patterns.join("")}$`));
  };
  await fc.assert(fc.asyncProperty(fc.array(fc.constantFrom(...FAULTS), { minLength: 40 }), run), {
    seed: 1,
    numRuns: 150,
  });
  expect([...seen].sort()).toEqual(["0", "1", "[01]"]);
});
