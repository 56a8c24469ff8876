/** A typed `.wasm` machine under `simulate`: its default inputs, its state in a failure, and the length of its search. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import type { Machine } from "../../../host/machine/machine.js";
import { compileMachine } from "../../../host/wasm-machine/compile.js";
import { type TypedMachine, wasmMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { simulate } from "../../../sim/index.js";
import { warningsOf } from "../../../sim/simulate/checks/warnings.js";
import { checkSimulation } from "../../../sim/simulate/options.js";
import { Search } from "../../../sim/simulate/search.js";
import { emptySummary } from "../../../sim/simulate/summary.js";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { failureOf } from "./support.js";

const SOURCE = `
enum Source { Rain = 3, Well = 70000 }
class Zone { level: i16 = 0; isOpen: bool = false; }
const zones = [new Zone(), new Zone()];
const totals = new StaticArray<f64>(2);
let label = "none";

export function fill(amount: u32, share: f64, source: Source): bool {
  if (amount > 1_000_000_000 && amount < 1_500_000_000) zones[1].level = -7;
  if (share < -1e100) totals[1] = 0.5;
  if (source == Source.Well) label = "full";
  return zones[1].level < 0 && totals[1] > 0 && label == "full";
}`;

async function compileTank() {
  const file = join(temporaryDirectory(), "tank.ts");
  writeFileSync(file, SOURCE);
  return wasmMachine<TypedMachine>(await compileMachine(file));
}

it("inputs come from the whole range of their types, and a failure names variables", { timeout: 120_000 }, async () => {
  const machine = await compileTank();
  const { message } = await failureOf(simulate(machine, { invariants: { empty: (_, step) => !step?.result } }));
  for (const part of ["{ level: -7, isOpen: false }", "totals: [ 0, 0.5 ]", "label: 'full'"])
    expect(message).toContain(part);
  expect(message).toMatch(/changed:\n {2}state\.(zones\[1\]\.level|totals\[1\]|label): /);
  expect(message).not.toContain("memory");
});

it("the short-search warning has a lower limit for .wasm machines", { timeout: 120_000 }, async () => {
  const simulation = checkSimulation((await compileTank()) as Machine, {});
  const summary = emptySummary(simulation.machine.commands);
  const search = await Search.start(simulation, { runs: undefined, deadline: Number.POSITIVE_INFINITY });
  await search.runEarlySolos(1, summary);
  const codesAfter = (soloCommands: number) =>
    warningsOf(simulation.coverage, { ...summary, soloCommands }).map(({ code }) => code);
  expect(codesAfter(7000)).not.toContain("short-search");
  expect(codesAfter(700)).toContain("short-search");
});
