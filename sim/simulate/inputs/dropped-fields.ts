/** Until a release is active, its inputs reach the deployed handlers, which ignore the fields that their own schemas do not declare. */

import { handlerOf, type Machine } from "../../../host/machine/machine.js";
import type { InputSchema } from "../../../host/machine/schema.js";
import { CALLER } from "../calls.js";
import { type Coverage, noteWarning } from "../checks/coverage.js";
import { propertyStep } from "../checks/difference.js";
import { type FlatSchema, flatten, type JsonSchema, jsonSchemaOf } from "./json-schema.js";

const ITEM = "[]";
const ANY_KEY = "[*]";
const HINT =
  "A value that is sent during the roll-out is lost. Send it only from the next release on, or give the call a new name.";

export function noteDroppedFields(coverage: Coverage, machine: Machine, deployed: Machine): void {
  const check = (name: string, next?: InputSchema, old?: InputSchema) => {
    const [subject, root] = name === CALLER ? [name, "caller"] : [`"${name}"`, "input"];
    const paths = next && old ? newFieldsOf(next, old, root) : [];
    const text = `the deployed schema of ${subject} drops ${paths.join(", ")}.\n  ${HINT}`;
    if (paths.length > 0) noteWarning(coverage, "dropped-field", name, text);
  };
  for (const [name, schema] of Object.entries(machine.inputs ?? {}))
    check(name, schema, deployed.inputs && handlerOf(deployed.inputs, name));
  check(CALLER, machine.caller, deployed.caller);
}

function newFieldsOf(next: InputSchema, old: InputSchema, root: string): string[] {
  try {
    const [nextRoot, oldRoot] = [jsonSchemaOf(next), jsonSchemaOf(old)];
    // A schema may be recursive.
    const visited = new Set<JsonSchema>();
    const compare = (nextParts: JsonSchema[], oldParts: JsonSchema[], path: string): string[] => {
      const unvisited = nextParts.filter((part) => !visited.has(part));
      for (const part of unvisited) visited.add(part);
      const oldOptions = optionsOf(oldParts, oldRoot);
      const known = childrenOf(oldOptions);
      const isClosed = oldOptions.some(({ properties }) => properties !== undefined) && !known.has(ANY_KEY);
      return [...childrenOf(optionsOf(unvisited, nextRoot))].flatMap(([step, parts]) => {
        const counterparts = known.get(step);
        if (counterparts !== undefined) return compare(parts, counterparts, path + step);
        return isClosed && step !== ITEM && step !== ANY_KEY ? [path + step] : [];
      });
    };
    return compare([nextRoot], [oldRoot], root);
  } catch {
    // A library that cannot describe its schemas leaves nothing to compare.
    return [];
  }
}

/** The schemas, and all alternatives of their unions. */
function optionsOf(schemas: readonly JsonSchema[], root: JsonSchema): FlatSchema[] {
  return schemas
    .map((schema) => flatten(schema, root))
    .flatMap((flat) => [flat, ...optionsOf(flat.unions.flat(), root)]);
}

/** The schemas of all fields and items, by their step in a path. */
function childrenOf(options: readonly FlatSchema[]): Map<string, JsonSchema[]> {
  const children = new Map<string, JsonSchema[]>();
  const add = (step: string, part: JsonSchema | boolean | undefined) => {
    if (part) children.set(step, [...(children.get(step) ?? []), part === true ? {} : part]);
  };
  for (const { additionalProperties, items, prefixItems = [], properties = {} } of options) {
    for (const [key, part] of Object.entries(properties)) add(propertyStep(key), part);
    for (const part of [...prefixItems, items]) add(ITEM, part);
    add(ANY_KEY, additionalProperties);
  }
  return children;
}
