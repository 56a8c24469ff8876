/**
 * zod starts several checks at once, and awaits their promises one by one. A rejection that comes before its turn, or after another error, has no
 * handler, and ends the process. So each part of a schema gets a wrapper that marks its promise as handled. Results and errors stay the same.
 */

type Fields = Record<string, unknown>;

/** A schema or a check, of zod 4 or of zod 3. */
interface Part extends Fields {
  readonly _zod?: Fields & { readonly def?: Fields };
  readonly _def?: Fields;
}

/** A getter in a shape may make new schemas without end. */
const MAX_PARTS = 10_000;
/** The kinds of parts that run the application's code. */
const CUSTOM_KINDS = new Set<unknown>(["custom", "transform", "pipe", "ZodEffects"]);

const visited = new WeakSet<object>();
const wrappers = new WeakSet<object>();

export function handleLostRejections(schema: object): void {
  if (visited.has(schema)) return;
  visited.add(schema);
  const parts = new Set([schema as Part]);
  for (const part of parts) if (parts.size < MAX_PARTS) for (const child of childrenOf(part)) parts.add(child);
  if (![...parts].some(isCustom)) return;
  for (const part of parts) for (const name of part._zod ? ["run", "check"] : ["_parse"]) wrap(part._zod ?? part, name);
}

function definitionOf(value: unknown): Fields | undefined {
  const part: Part = Object(value);
  return part._zod?.def ?? part._def;
}

function isCustom(part: Part): boolean {
  return ["type", "check", "typeName"].some((field) => CUSTOM_KINDS.has(definitionOf(part)?.[field]));
}

function childrenOf(part: Part): Part[] {
  const definition = definitionOf(part) ?? {};
  const { shape = {} } = definition;
  // Other getters, as that of a default, run the application's code.
  const fields = Object.values(Object.getOwnPropertyDescriptors(definition)).flatMap(({ value }) => value);
  const properties = Object.values(typeof shape === "function" ? shape() : shape);
  return [...fields, ...properties].filter((value): value is Part => definitionOf(value) !== undefined);
}

function wrap(owner: Fields, name: string): void {
  const method = owner[name];
  if (typeof method !== "function" || wrappers.has(method)) return;
  const wrapper = (...args: unknown[]) => {
    const result: unknown = method.apply(owner, args);
    if (result instanceof Promise) result.catch(() => undefined);
    return result;
  };
  wrappers.add(wrapper);
  Reflect.set(owner, name, wrapper);
}
