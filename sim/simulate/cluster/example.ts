/** A cluster run as an entry of the option `examples`: its whole plan, so that it needs no generator. */

import { expectObject, expectWhole, kindOf } from "../../../host/base/checks.js";
import { expectKnownFields, type Machine } from "../../../host/machine/machine.js";
import { formatHostFaults, parseHostFaults } from "../../host-world/kernel/faults.js";
import type { Injection } from "../../host-world/kernel/script.js";
import type { ClusterExample } from "../api.js";
import { copyValue } from "../calls.js";
import { handlersOf } from "../environment/invoke.js";
import { MAX_MEMBERS } from "../options.js";
import { capacityOf, isCall, OVERTIMES, type Plan, type Step, seedOfCall } from "./plan.js";

const NUMBERS = ["duration", "chaos", "snapshotEntries", "keepEntries", "maxMessage", "padding"] as const;
const OTHER_STEPS = ["aimed", "clock", "upgrade"];

type Cluster = Readonly<Record<(typeof NUMBERS)[number] | "members", number>> & { readonly faults: string };

export function exampleOfPlan({ duration, injections, padding, settings, steps }: Required<Plan>): ClusterExample {
  const { capacity, chaos, members, seed, snapshotEntries } = settings;
  const { keepEntries, maxMessage } = capacity;
  const faults = formatHostFaults(settings.faults);
  const listed = steps.map((step) => {
    if (!isCall(step)) return step;
    const { at, caller, id, input, kind, member, name } = step;
    return {
      kind,
      name,
      ...(input !== undefined && { input }),
      ...(caller !== undefined && { caller }),
      at,
      member,
      id,
    };
  });
  return {
    steps: [...listed, ...injections.map(({ what: _, ...injection }) => injection)],
    cluster: { members, duration, faults, chaos, snapshotEntries, keepEntries, maxMessage, padding },
    seed,
  };
}

/**
 * Checks a cluster run from the option `examples`, and turns it into a plan.
 * @param what such as "examples[2]"
 * @throws {TypeError | RangeError}
 */
export function planOfExample(what: string, example: ClusterExample, machine: Machine): Plan {
  const { seed, steps } = example;
  const cluster = example.cluster as Cluster;
  expectKnownFields(what, example, ["steps", "cluster", "seed"]);
  expectObject(`${what}.cluster`, cluster);
  expectWhole(`${what}.cluster.members`, cluster.members, 1, MAX_MEMBERS);
  for (const name of NUMBERS) expectWhole(`${what}.cluster.${name}`, cluster[name], 0, 2 ** 31);
  if (!Array.isArray(steps)) throw new TypeError(`${what}.steps is ${kindOf(steps)}: give an array`);
  const parts = steps.map((part: Step | Injection, at) => {
    const where = `${what}.steps[${at}]`;
    expectObject(where, part);
    expectWhole(`${where}.at`, part.at, 0, Number.MAX_SAFE_INTEGER);
    if ("nth" in part || OTHER_STEPS.includes(part.kind)) return part;
    if (!isCall(part) || !Object.hasOwn(handlersOf(machine, part.kind), part.name))
      throw new TypeError(`${where} is no fault, and no command or query of "${machine.name}"`);
    return { ...part, input: copyValue(part.input, where), seed: seedOfCall(seed, part.id) };
  });
  const { chaos, duration, keepEntries, maxMessage, members, padding, snapshotEntries } = cluster;
  const capacity = { ...capacityOf(maxMessage), keepEntries };
  const faults = parseHostFaults(String(cluster.faults));
  return {
    settings: { seed, members, faults, chaos, snapshotEntries, capacity },
    duration,
    padding,
    overtimes: OVERTIMES,
    steps: parts.filter((part) => "kind" in part),
    injections: parts.filter((part) => "nth" in part),
  };
}
