/**
 * Reads a Standard Schema as JSON Schema. That is only a guide for drawing: the schema itself then checks each value. So refinements and
 * unknown keywords are ignored. Plain data that JSON lacks gets further types: "date", "bigint", "undefined", "set", "map" and "bytes".
 */

import { toJsonSchema } from "#included/valibot-json-schema";
import { isInstance } from "../../../host/base/realms.js";
import type { InputSchema } from "../../../host/machine/schema.js";

type Bound = `${"min" | "max"}${"imum" | "Length" | "Items" | "Properties"}` | `exclusiveM${"in" | "ax"}imum`;
type Part = "items" | "additionalProperties" | "propertyNames";

export interface JsonSchema
  extends Partial<
    Record<Bound | "multipleOf", number> &
      Record<Part, JsonSchema | boolean> &
      Record<"anyOf" | "oneOf" | "allOf" | "prefixItems", readonly JsonSchema[]> &
      Record<"properties" | "patternProperties", Readonly<Record<string, JsonSchema>>> &
      Record<"$ref" | "format" | "pattern", string> &
      Record<"enum" | "examples", readonly unknown[]>
  > {
  type?: string | readonly string[];
  const?: unknown;
  required?: readonly string[];
  uniqueItems?: boolean;
}

/** A schema without `$ref` and `allOf` at its top. A value must match all `patterns`, and one option of each of the `unions`. */
export interface FlatSchema extends JsonSchema {
  readonly patterns: readonly string[];
  readonly unions: readonly (readonly JsonSchema[])[];
}

/** The fields of the schema libraries' own objects that this file reads. */
interface Native {
  readonly type?: string;
  readonly class?: unknown;
  readonly requirement?: unknown;
  readonly key?: InputSchema;
  readonly value?: InputSchema;
}

interface ZodSchema extends Partial<Record<"minValue" | "maxValue" | "minDate" | "maxDate", unknown>> {
  readonly _zod: {
    readonly def: { type: string; keyType?: InputSchema; valueType?: InputSchema; out?: InputSchema };
    readonly bag: { readonly Class?: unknown };
  };
}

const TARGET = "draft-2020-12";
const TYPES = new Map<unknown, string>([
  ...["date", "bigint", "undefined", "set", "map"].map((type) => [type, type] as const),
  ["void", "undefined"],
  [Set, "set"],
  [Map, "map"],
  [Uint8Array, "bytes"],
]);

const LIBRARY_OPTIONS: Readonly<Record<string, object>> = {
  zod: {
    unrepresentable: "any",
    override({ jsonSchema, zodSchema }: { jsonSchema: JsonSchema; zodSchema: ZodSchema }) {
      const { bag, def } = zodSchema._zod;
      if (def.out !== undefined && jsonSchema.type === "string") Object.assign(jsonSchema, hintOfPipe(def.out));
      const beyond = beyondJson(bag.Class ?? def.type, def.keyType, def.valueType);
      if (beyond === undefined) return;
      const [minimum, maximum] = [zodSchema.minValue ?? zodSchema.minDate, zodSchema.maxValue ?? zodSchema.maxDate];
      Object.assign(jsonSchema, beyond);
      // zod passes the result through JSON, where an infinite bound would become null.
      if (minimum !== undefined && minimum !== null) jsonSchema.minimum = Number(minimum);
      if (maximum !== undefined && maximum !== null) jsonSchema.maximum = Number(maximum);
    },
  },
  arktype: {
    fallback: {
      date: () => ({ type: "date" }),
      unit: ({ unit }: { unit: unknown }) => ({ enum: [unit] }),
      default: ({ base, domain, proto }: Record<string, unknown>) => beyondJson(domain ?? proto) ?? base,
    },
  },
};

/** Describes a Standard Schema as JSON Schema. Throws if its library cannot do that. */
export function jsonSchemaOf(schema: InputSchema): JsonSchema {
  const standard: InputSchema["~standard"] & { jsonSchema?: { input(options: object): JsonSchema } } =
    schema["~standard"];
  if (standard.vendor === "valibot" && standard.jsonSchema === undefined) return ofValibot(schema);
  if (standard.jsonSchema === undefined)
    throw new TypeError(`this schema of ${standard.vendor} has no Standard JSON Schema`);
  const libraryOptions = standard.vendor === "valibot" ? { errorMode: "ignore" } : LIBRARY_OPTIONS[standard.vendor];
  return standard.jsonSchema.input({ target: TARGET, libraryOptions });
}

function ofValibot(schema: InputSchema): JsonSchema {
  const overrideSchema = ({ valibotSchema }: { valibotSchema: Native & { literal?: unknown } }) => {
    const { class: made, key, literal, type, value } = valibotSchema;
    return type === "literal" ? { enum: [literal] } : beyondJson(made ?? type, key, value);
  };
  const overrideAction = ({ jsonSchema, valibotAction }: { jsonSchema: JsonSchema; valibotAction: Native }) => {
    const { requirement, type } = valibotAction;
    const { allOf = [], pattern: own, ...rest } = jsonSchema;
    // The converter keeps only one pattern, and none for a format. It drops the bounds of dates and bigints.
    const pattern = isInstance(requirement, RegExp) ? requirement.source : own;
    if (pattern !== undefined) return { ...rest, allOf: [...allOf, { pattern }] };
    const bound = { min_value: "minimum", max_value: "maximum" }[type as string];
    return bound && typeof requirement !== "number" ? { ...jsonSchema, [bound]: Number(requirement) } : undefined;
  };
  const config = { target: TARGET, typeMode: "input", errorMode: "ignore", overrideSchema, overrideAction };
  return toJsonSchema(schema as never, config as never) as JsonSchema;
}

/**
 * A hint from the next stage of a pipe, because zod describes only the first. A text often reaches the next one
 * unchanged, as in `z.string().trim().pipe(z.email())`.
 */
function hintOfPipe(next: InputSchema): JsonSchema {
  const { type } = (next as InputSchema & ZodSchema)._zod.def;
  if (type === "boolean") return { examples: ["false", "true"] };
  return type === "string" || type === "enum" ? { anyOf: [jsonSchemaOf(next), {}] } : {};
}

/** The JSON Schema for a type that JSON lacks, such as a Date or a Map. `kind` is a type's name, or a class. */
function beyondJson(kind: unknown, key?: InputSchema, value?: InputSchema): JsonSchema | undefined {
  const type = TYPES.get(kind);
  if (type !== "set" && type !== "map") return type === undefined ? undefined : { type };
  const [keys = {}, values = {}] = [key, value].map((part) => part && jsonSchemaOf(part));
  return { type, items: type === "set" ? values : { type: "array", prefixItems: [keys, values], minItems: 2 } };
}

const flattened = new WeakMap<JsonSchema, FlatSchema>();

/** Resolves the `$ref` and `allOf` at the top of a schema. Throws a TypeError for a `$ref` that leaves the root. */
export function flatten(schema: JsonSchema | boolean, root: JsonSchema): FlatSchema {
  if (typeof schema === "boolean") return { patterns: [], unions: [] };
  let flat = flattened.get(schema);
  if (flat !== undefined) return flat;
  const { $ref, allOf = [], anyOf, oneOf, pattern, ...rest } = schema;
  const own = { ...rest, patterns: pattern ? [pattern] : [], unions: [anyOf, oneOf].filter((union) => !!union) };
  const parts = $ref === undefined ? allOf : [targetOf($ref, root), ...allOf];
  flat = parts.reduce<FlatSchema>((all, part) => merge(all, flatten(part, root)), own);
  flattened.set(schema, flat);
  return flat;
}

/** The intersection of two schemas. Of two bounds, it keeps only the second. */
export function merge(one: FlatSchema, other: FlatSchema): FlatSchema {
  const properties = { ...one.properties, ...other.properties };
  for (const [key, schema] of Object.entries(one.properties ?? {}))
    if (properties[key] !== schema) properties[key] = { allOf: [schema, properties[key] as JsonSchema] };
  return {
    ...one,
    ...other,
    properties,
    required: [...(one.required ?? []), ...(other.required ?? [])],
    patterns: [...new Set([...one.patterns, ...other.patterns])],
    unions: [...one.unions, ...other.unions],
  };
}

function targetOf(reference: string, root: JsonSchema): JsonSchema {
  const [start, ...steps] = reference.split("/").map((step) => step.replaceAll("~1", "/").replaceAll("~0", "~"));
  const target = steps.reduce((part, step) => Object(part)[step], start === "#" ? root : undefined);
  if (target === undefined) throw new TypeError(`the reference ${reference} leads nowhere`);
  return target;
}
