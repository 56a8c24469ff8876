/** Decides where the inputs of each call come from: a generator, the call's schema, or both. */

import { expectObject, kindOf } from "../../../host/base/checks.js";
import { reasonOf } from "../../../host/base/fs-errors.js";
import { handlerOf, type Machine } from "../../../host/machine/machine.js";
import type { InputSchema } from "../../../host/machine/schema.js";
import type { GivenOptions, SimulateOptions } from "../api.js";
import { adviceFor, CALLER } from "../calls.js";
import { type JsonSchema, jsonSchemaOf } from "./json-schema.js";
import { outboxGenerators } from "./outbox.js";
import { keepingDefault, mayTakeInput, takesInput } from "./parameters.js";

type AnyGenerator = NonNullable<SimulateOptions["caller"]>;

/** Where a call's inputs come from: a generator, a schema, or both. */
export interface Source {
  readonly generator?: AnyGenerator;
  readonly schema?: JsonSchema;
}

const NO_INPUT: Source = { generator: () => undefined };

export interface Sources {
  /** The source of the inputs of each command and query, by name. */
  readonly calls: ReadonlyMap<string, Source>;
  readonly caller: Source | undefined;
  /** The calls that cannot be made, each with the reason. */
  readonly leftOut: ReadonlyMap<string, string>;
  /** A warning for each call that is made without the input that it may take. */
  readonly withoutValue: readonly string[];
}

/** Decides the source of each call's inputs. Throws a TypeError that names a call that needs a generator. */
export function sourcesOf(machine: Machine, options: GivenOptions): Sources {
  const { examples = [], generate = machine.generate, program } = options;
  // The conditions of a program may count on its being the only caller.
  const { fromSchemas = generate === undefined && program === undefined } = options;
  if (typeof fromSchemas !== "boolean")
    throw new TypeError(`fromSchemas is ${kindOf(fromSchemas)}: give true or false`);
  const calls = checkGenerators(machine, { ...(fromSchemas && machine.generate) }, generate ?? {});
  const leftOut = new Map<string, string>();
  const withoutValue: string[] = [];
  const isTimer = (name: string) => machine.due?.[name] !== undefined;
  const commands = Object.keys(machine.commands).filter((name) => !isTimer(name));
  const canRun = examples.length > 0 || commands.length === 0;
  for (const [name, handler] of fromSchemas ? Object.entries({ ...machine.queries, ...machine.commands }) : []) {
    const source = isTimer(name) ? undefined : sourceOf(machine.inputs && handlerOf(machine.inputs, name), handler);
    if (source === NO_INPUT && !calls.has(name) && mayTakeInput(handler)) {
      const advice = `${adviceFor(name)}, or add a schema to inputs`;
      withoutValue.push(`the input parameter of "${name}" never got a value, because it has no schema.\n  ${advice}`);
    }
    if (typeof source === "object") calls.set(name, { ...source, ...calls.get(name) });
    else if (source !== undefined && !calls.has(name)) leftOut.set(name, `${source}. ${adviceFor(name)}`);
  }
  const withoutSchema = [...leftOut.keys()].filter((name) => machine.inputs?.[name] === undefined);
  for (const [name, generator] of outboxGenerators(machine, withoutSchema)) {
    calls.set(name, { generator });
    leftOut.delete(name);
  }
  if (leftOut.size > 0 && !canRun)
    throw new TypeError([...leftOut].map(([name, reason]) => `"${name}" needs a generator: ${reason}`).join("\n"));
  if (!canRun && program === undefined && !Object.keys(machine.commands).some((name) => calls.has(name)))
    throw new TypeError(`generate names no command: give the inputs of ${commands.join(" or ")}`);
  return { calls, leftOut, withoutValue, caller: callerOf(machine, options) };
}

/** The source of inputs for a call without a generator; or, as a text, the reason why it has none. */
function sourceOf(schema: InputSchema | undefined, handler?: CallableFunction): Source | string {
  if (schema === undefined)
    return handler && takesInput(handler) ? "it takes an input, and has no schema in inputs" : NO_INPUT;
  try {
    return { schema: jsonSchemaOf(schema) };
  } catch (error) {
    return `its schema cannot be read (${reasonOf(error)})`;
  }
}

function callerOf(machine: Machine, { caller }: GivenOptions): Source | undefined {
  if (caller !== undefined) {
    if (machine.caller === undefined)
      throw new TypeError(`caller is given, but "${machine.name}" has no schema caller`);
    return { generator: checkGenerator("caller", caller) };
  }
  const source = machine.caller && sourceOf(machine.caller);
  if (typeof source !== "string") return source;
  throw new TypeError(`${CALLER} needs a generator: ${source}. ${adviceFor(CALLER)}`);
}

function checkGenerators(
  { commands, name, queries }: Machine,
  defaults: object,
  generate: object,
): Map<string, Source> {
  expectObject("generate", generate);
  const known = [...Object.keys(commands), ...Object.keys(queries)];
  const sources = new Map<string, Source>();
  for (const [key, generator] of Object.entries({ ...defaults, ...generate })) {
    if (!known.includes(key))
      throw new TypeError(`generate.${key} is no command or query of "${name}": there are ${known.join(", ")}`);
    sources.set(key, { generator: checkGenerator(`generate.${key}`, generator) });
  }
  return sources;
}

function checkGenerator(what: string, generator: unknown): AnyGenerator {
  if (typeof generator === "function" || typeof Object(generator).generate === "function")
    return keepingDefault(generator, "past") as AnyGenerator;
  throw new TypeError(
    `${what} is ${kindOf(generator)}: give a function such as (random) => random.below(10), or an arbitrary`,
  );
}
