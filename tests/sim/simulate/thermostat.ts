/** The firmware's example of a `.wasm` machine as a subject of `simulate`, and a variant with a bug. */

import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { removeTree } from "../../../host/base/file-tree.js";
import { compileMachine } from "../../../host/wasm-machine/compile.js";
import { type WasmMachine, type WasmState, wasmMachine } from "../../../host/wasm-machine/wasm-machine.js";
import { simulate } from "../../../sim/index.js";
import type { Subject } from "./machines.js";

const SOURCE = "firmware/examples/thermostat.ts";
const ASSIGNMENT = "  setPoint = wanted;\n";

/** The compiler takes seconds. */
const compiled = new Map<string | undefined, Promise<WasmMachine>>();

async function compile(hasBug: boolean): Promise<WasmMachine> {
  const source = readFileSync(SOURCE, "utf8");
  const late = source.replace(ASSIGNMENT, "").replace("  query();\n", `${ASSIGNMENT}  query();\n`);
  const directory = mkdtempSync(join(tmpdir(), "metalraft-thermostat-"));
  try {
    writeFileSync(join(directory, "thermostat.ts"), hasBug ? late : source);
    return wasmMachine(await compileMachine(join(directory, "thermostat.ts")));
  } finally {
    removeTree(directory);
  }
}

export function thermostat(bug?: "switches by the old set point"): Subject {
  return async (options) => {
    if (!compiled.has(bug)) compiled.set(bug, compile(bug !== undefined));
    const machine = (await compiled.get(bug)) as WasmMachine;
    const view = (state: WasmState) => String(machine.queries.query(state));
    const heatsOnlyWhenCold = (state: WasmState) => {
      const [, setPoint, measured, mode] = /^set (.+), measured (.+), (.+)$/.exec(view(state)) ?? [];
      return mode === "idle" || Number(measured) < Number(setPoint);
    };
    return simulate(machine, {
      generate: {
        apply: (random) =>
          random.pick(["up", "down", `set ${random.below(35)}`, `measured ${random.between(150, 250) / 10}`, "open"]),
        query: () => "",
      },
      invariants: { "it heats only below the set point": heatsOnlyWhenCold },
      view,
      ...options,
    });
  };
}
