/**
 * Finds the variables outside the state that a machine's handlers change. Simulated members share them, so one that is
 * set only once, as in a cache, looks like a constant. Only the debugger can see the variables of a closure.
 */

import type { Runtime } from "node:inspector";
import type { Session } from "node:inspector/promises";
import { isInstance } from "../../../host/base/realms.js";
import { mainGlobals } from "../../../host/base/system.js";
import { checkData } from "../../../host/machine/codec.js";
import { hashOf } from "../../../host/machine/equality.js";
import type { Simulation } from "../options.js";
import { noteWarning } from "./coverage.js";

/** The global that hands values to the debugger. It exists only during one synchronous step. */
const HANDOVER = "metalraft.handlers";
/** Matches the URLs of scripts that are not the application's own. */
const FOREIGN = /^node:|[\\/]node_modules[\\/]|[\\/]host[\\/](machine|wasm-machine)[\\/]/;

/** Reads the variables now. Returns a function that reads them again, and warns of those that have changed. */
export async function watchModuleVariables({
  coverage,
  harmlessReads,
  machine,
}: Simulation): Promise<() => Promise<void>> {
  const handlers = [...Object.values(machine.commands), ...Object.values(machine.queries)];
  // Bun and Deno lack parts of the protocol.
  const read = () => readVariables(handlers).catch(() => new Map<string, unknown>());
  const before = await read();
  return async () => {
    const changed = [...(await read())].filter(([key, value]) => before.has(key) && before.get(key) !== value);
    const names = new Set(changed.map(([key]) => `${key.split(" ")[0]} in the module`));
    const listed = [...names].filter((name) => !harmlessReads.includes(name)).map((name) => JSON.stringify(name));
    if (listed.length === 0) return;
    const lines = [
      `handlers use variables outside the state, and these have changed: ${listed.join(", ")}.`,
      "A member that has restarted has other values, so move them into the state. Give machineFile to test their effect.",
      "If no state or result depends on one, add its name to harmlessReads.",
    ];
    noteWarning(coverage, "module-state", "", lines.join("\n  "));
  };
}

/** By name and place, a fingerprint of each variable that the handlers name, or the application's functions that they call. */
async function readVariables(handlers: readonly unknown[]): Promise<Map<string, unknown>> {
  const session: Session = new (await import("node:inspector/promises")).Session();
  const foreign = new Set<string>();
  const propertiesOf = (object: Runtime.RemoteObject | undefined) =>
    session.post("Runtime.getProperties", { objectId: object?.objectId ?? "", ownProperties: true });
  const itemsOf = async (list: Runtime.RemoteObject | undefined) =>
    (await propertiesOf(list)).result.flatMap(({ enumerable, value }) => (enumerable && value) || []);
  session.connect();
  try {
    session.on("Debugger.scriptParsed", ({ params }) => FOREIGN.test(params.url) && foreign.add(params.scriptId));
    await session.post("Debugger.enable");
    await session.post("Debugger.disable");
    Reflect.set(mainGlobals(), HANDOVER, [fingerprintOf, ...handlers]);
    const handover = session.post("Runtime.evaluate", { expression: `globalThis["${HANDOVER}"]` });
    Reflect.deleteProperty(mainGlobals(), HANDOVER);
    const [fingerprinter, ...functions] = await itemsOf((await handover).result);
    const call = { objectId: fingerprinter?.objectId, functionDeclaration: "function (value) { return this(value); }" };
    const [variables, visited] = [new Map<string, unknown>(), new Set<string>()];
    for (const code of functions) {
      const { internalProperties = [] } = await propertiesOf(code);
      const internal = (name: string) => internalProperties.find((each) => each.name === name)?.value;
      const location = internal("[[FunctionLocation]]")?.value;
      const place = JSON.stringify(location);
      if (location === undefined || foreign.has(location.scriptId) || visited.has(place)) continue;
      visited.add(place);
      const words = new Set(code.description?.match(/[\w$]+/g));
      // The last scope is the global object.
      for (const scope of (await itemsOf(internal("[[Scopes]]"))).slice(0, -1))
        for (const { name, value } of (await propertiesOf(scope)).result) {
          if (value === undefined || !words.delete(name)) continue;
          if (value.type === "function") functions.push(value);
          const { objectId } = value;
          const shown = objectId
            ? (await session.post("Runtime.callFunctionOn", { ...call, arguments: [{ objectId }] })).result
            : value;
          variables.set(`${name} ${place}`, shown.description ?? shown.value);
        }
    }
    return variables;
  } finally {
    session.disconnect();
  }
}

/** A number that changes with plain data, and with the size of a collection. Other objects may have caches of their own. */
function fingerprintOf(value: unknown): number {
  try {
    checkData(value, "", "");
    return hashOf(value).low;
  } catch {
    return isInstance<Map<unknown, unknown>>(value, Map) ? value.size : 0;
  }
}
