/**
 * zod loses the promises of checks in two ways, and a lost rejection ends the process. So the parts of a schema get wrappers. Results and errors
 * stay the same.
 *
 * - zod starts several checks at once, and awaits them late or never. So each part's promise is marked as handled.
 * - At a synchronous error, zod drops the promises that it has derived from earlier parts. Those are out of reach, so they get no rejection.
 */

type Fields = Record<string, unknown>;
type Call = () => unknown;

/** A schema or a check, of zod 4 or of zod 3. */
interface Part extends Fields {
  readonly _zod?: Fields & { readonly def?: Fields };
  readonly _def?: Fields;
  /** The shape with which an object of zod 3 parses. */
  _getCached?(): { shape: Fields };
}

/** A getter may make new schemas without end. A larger schema counts as one with the application's code. */
const MAX_PARTS = 10_000;
/** The kinds of parts that run the application's code. */
const CUSTOM_KINDS = new Set<unknown>(["custom", "transform", "pipe", "ZodEffects", "ZodLazy"]);

const visited = new WeakSet<object>();
const guarded = new WeakSet<Part>();
/** The scopes that a synchronous error has ended. A scope is one run of a schema, or the payload that a list of checks shares. */
const failedScopes = new WeakSet<object>();
/** The innermost scope on the stack. */
let currentScope: object = {};

export function handleLostRejections(schema: object): void {
  if (visited.has(schema)) return;
  if (hasCustomPart(schema as Part)) guard(schema as Part);
  visited.add(schema);
}

function hasCustomPart(schema: Part): boolean {
  const parts = new Set([schema]);
  for (const part of parts) {
    if (parts.size > MAX_PARTS || isCustom(part)) return true;
    for (const child of childrenOf(part)) parts.add(child);
  }
  return false;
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
  // Other getters, as that of a default, run the application's code.
  const fields = Object.values(Object.getOwnPropertyDescriptors(definition)).flatMap(({ value }) => value);
  const properties = Object.values(part._getCached?.().shape ?? definition["shape"] ?? {});
  const found = [...fields, ...properties, part._zod?.["innerType"]];
  return found.filter((value): value is Part => definitionOf(value) !== undefined);
}

/** The part's children follow at its first run, so that a recursive schema is guarded as deep as its inputs go. */
function guard(part: Part): Part {
  if (guarded.has(part)) return part;
  guarded.add(part);
  let hasRun = false;
  const run = (call: Call, scope: object) => {
    if (!hasRun) childrenOf(part).forEach(guard);
    hasRun = true;
    return runIn(scope, call);
  };
  wrap(part._zod ?? part, part._zod ? "run" : "_parse", (call) => run(call, {}));
  wrap(part._zod, "check", run);
  wrap(part._zod?.def, "when", run);
  for (const name of ["fn", "transform"]) wrap(part._zod?.def, name, (call) => runIn({}, call));
  if (part._zod === undefined) guardGetters(part);
  return part;
}

/** In zod 3, a lazy schema and a getter in a shape make a new child in each run. */
function guardGetters(part: Part): void {
  wrap(part._def, "getter", (call) => guard(call() as Part));
  const cached = part._getCached?.();
  if (cached) cached.shape = new Proxy(cached.shape, { get: (shape, key: string) => guard(shape[key] as Part) });
}

function wrap(owner: Fields | undefined, name: string, around: (call: Call, payload: object) => unknown): void {
  const method = owner?.[name];
  if (owner === undefined || typeof method !== "function") return;
  Reflect.set(owner, name, (...args: [object]) => around(() => method.apply(owner, args), args[0]));
}

function runIn(scope: object, call: Call): unknown {
  const outer = currentScope;
  currentScope = scope;
  try {
    const result = call();
    if (!(result instanceof Promise)) return result;
    const isDropped = () => failedScopes.has(scope) || failedScopes.has(outer);
    const passed = new Promise((resolve, reject) => result.then(resolve, (error) => isDropped() || reject(error)));
    passed.catch(() => undefined);
    return passed;
  } catch (error) {
    failedScopes.add(scope);
    throw error;
  } finally {
    currentScope = outer;
  }
}
