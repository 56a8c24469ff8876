/** Helpers of `simulate`'s tests. */

import { expect, vi } from "vitest";
import { type CommandContext, defineMachine } from "../../../host/index.js";
import { type Example, MachineFailure, type SimulationSummary } from "../../../sim/index.js";

/** One share of solo runs, and the cheapest cluster run. */
export const BRIEF = { runs: 1, members: 1, faults: "none" } as const;

export const none = () => undefined;

export function failureOf(simulation: Promise<unknown>): Promise<MachineFailure> {
  return simulation.then(
    () => expect.unreachable("the bug was not found"),
    (error: unknown) => (error instanceof MachineFailure ? error : Promise.reject(error)),
  );
}

/** Call it before the simulation has ended, so that it prints nothing. */
export async function warningsOf(simulation: Promise<SimulationSummary>): Promise<string[]> {
  const spy = vi.spyOn(process, "emitWarning").mockImplementation(none);
  return (await simulation.finally(() => spy.mockRestore())).warnings;
}

/** The entry that a failure prints, as a test would paste it. */
export function exampleOf({ message }: MachineFailure): Example {
  return new Function(`return ${/add to examples: (.*)/.exec(message)?.[1]}`)();
}

/** A machine whose only command keeps a value. */
export function keeper(compute: (context: CommandContext) => unknown) {
  return defineMachine({
    name: "keeper",
    initial: () => ({ value: undefined as unknown }),
    commands: {
      keep(state, _: undefined, context) {
        state.value = compute(context);
      },
    },
  });
}
