/** The entries of the option `examples`: printed from the steps of a solo run, and read back as the same steps. */

import { inspect } from "node:util";
import { expectObject, expectWhole, kindOf } from "../../host/base/checks.js";
import { reasonOf } from "../../host/base/fs-errors.js";
import { validateCaller, validateInput } from "../../host/machine/inputs.js";
import { expectKnownFields, type Machine } from "../../host/machine/machine.js";
import { dataKindOf } from "../../host/machine/plain-data.js";
import type { Example, ExampleCall } from "./api.js";
import { copyValue, subjectOf } from "./calls.js";
import { noteWarning } from "./checks/coverage.js";
import { isObject, propertyStep } from "./checks/difference.js";
import { planOfExample } from "./cluster/example.js";
import type { Plan } from "./cluster/plan.js";
import { CallEnvironment, EPOCH, within } from "./environment/environment.js";
import type { Simulation } from "./options.js";
import { SETUP_INDEX, type SoloStep } from "./solo/steps.js";

const FIELDS = ["name", "input", "caller", "now", "index", "seed", "kind", "invalid"];
const HINT = "give an entry that a failure has printed";

/** Reads all entries of the option `examples`. Throws a TypeError or RangeError that names a bad entry. */
export function readExamples(simulation: Simulation): (SoloStep[] | Plan | number)[] {
  return simulation.examples.map((example, at) => readExample(`examples[${at}]`, example, simulation));
}

/**
 * Reads one entry of the option `examples`.
 * @param what such as "examples[2]"
 * @returns the steps of a solo run, or the plan or the seed of a cluster run
 * @throws {TypeError | RangeError}
 */
function readExample(what: string, example: Example, simulation: Simulation): SoloStep[] | Plan | number {
  const { machine, previous } = simulation;
  if (!Array.isArray(example)) {
    if (!isObject(example) || !("seed" in example) || "name" in example)
      throw new TypeError(`${what} is ${kindOf(example)}: ${HINT}, which is a list of calls or has a seed`);
    expectWhole(`${what}.seed`, example.seed, 0, Number.MAX_SAFE_INTEGER);
    return Object.keys(example).length === 1 ? example.seed : planOfExample(what, example, machine);
  }
  const upgradeAt = example.indexOf("upgrade");
  if (upgradeAt >= 0 && previous === undefined) throw new TypeError(`${what} has an upgrade: give upgradeFrom`);
  let [now, index] = [EPOCH, SETUP_INDEX];
  return example.map((call: ExampleCall, id): SoloStep => {
    if (id === upgradeAt) return { kind: "upgrade", now, index: ++index };
    const where = `${what}[${id}]`;
    expectObject(where, call);
    expectKnownFields(where, call, FIELDS);
    const { commands, queries } = id < upgradeAt ? (previous ?? machine) : machine;
    const { name, seed = id } = call;
    const kind = call.kind !== "query" && Object.hasOwn(commands, name) ? "command" : "query";
    if (kind === "query" && !Object.hasOwn(queries, name))
      throw new TypeError(`${where}.name is ${kindOf(name)}, which is no command or query of "${machine.name}"`);
    const time = call.now === undefined ? now : new Date(call.now).getTime();
    if (!(time >= (id === 0 ? 0 : now)))
      throw new RangeError(`${where}.now is ${kindOf(call.now)}: give an ISO 8601 time that does not go back`);
    if (call.index !== undefined) expectWhole(`${where}.index`, call.index, index + 1, Number.MAX_SAFE_INTEGER);
    expectWhole(`${where}.seed`, seed, 0, 2 ** 32 - 1);
    [now, index] = [time, call.index ?? index + 1];
    const [input, caller] = [call.input, call.caller].map((value) => copyValue(value, where));
    return { kind, id, name, input, caller, seed, now, index, isTimer: call.kind === "timer", invalid: call.invalid };
  });
}

/** Warns of an example's first call that a schema refuses. Runs skip it, so the example may no longer test anything. */
export async function noteInvalidCall(simulation: Simulation, what: string, example: SoloStep[] | Plan): Promise<void> {
  const { coverage, machine, previous = machine } = simulation;
  const isSolo = Array.isArray(example);
  const upgradeAt = isSolo ? example.findIndex(({ kind }) => kind === "upgrade") : -1;
  for (const [at, step] of (isSolo ? example : example.steps).entries()) {
    if (!("name" in step) || step.isTimer === true || step.invalid === true) continue;
    const code = at < upgradeAt ? previous : machine;
    const now = "now" in step ? step.now : EPOCH + step.at;
    const environment = new CallEnvironment(simulation, { member: 1, caller: "a schema", now, seed: step.seed });
    try {
      await within(environment, () => validateCaller(code, step.caller));
      await within(environment, () => validateInput(code, step.name, step.input));
    } catch (error) {
      const text = `${what}${isSolo ? "" : ".steps"}[${at}] does not run ${subjectOf(step)}: ${reasonOf(error)}`;
      const hint = "Update the example. If the schema is meant to refuse this call, add invalid: true to the call.";
      return noteWarning(coverage, "invalid-example", what, `${text}\n  ${hint}`);
    }
  }
}

/** Prints a solo run's steps as an example. `usesSeed` says whether a step has drawn random numbers. */
export function printExample(
  steps: readonly SoloStep[],
  { commands }: Machine,
  usesSeed: (step: SoloStep) => boolean,
): string {
  let now = EPOCH;
  const entries = steps.map((step, at): ExampleCall | "upgrade" => {
    if (step.kind === "upgrade") return step.kind;
    const isLater = step.now !== now;
    now = step.now;
    return {
      name: step.name,
      ...(step.input !== undefined && { input: step.input }),
      ...(step.caller !== undefined && { caller: step.caller }),
      ...(isLater && { now: new Date(now).toISOString() }),
      ...(step.index !== (steps[at - 1]?.index ?? SETUP_INDEX) + 1 && { index: step.index }),
      ...(step.seed !== at && usesSeed(step) && { seed: step.seed }),
      ...(step.isTimer === true && { kind: "timer" }),
      ...(step.kind === "query" && Object.hasOwn(commands, step.name) && { kind: "query" }),
    };
  });
  return sourceOf(entries);
}

/** Prints plain data as JavaScript source. */
export function sourceOf(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (!isObject(value)) return inspect(value);
  const kind = dataKindOf(value);
  if (kind === "Array") return `[${(value as unknown[]).map(sourceOf).join(", ")}]`;
  if (kind === "Date") return `new Date(${Number(value)})`;
  if (kind !== "Object") return `new ${kind}(${sourceOf([...(value as Iterable<unknown>)])})`;
  // Only a computed key makes __proto__ a property.
  const keyOf = (key: string) => (key === "__proto__" ? `["${key}"]` : propertyStep(key).replace(/^\./, ""));
  const fields = Object.entries(value).map(([key, item]) => `${keyOf(key)}: ${sourceOf(item)}`);
  return fields.length === 0 ? "{}" : `{ ${fields.join(", ")} }`;
}
