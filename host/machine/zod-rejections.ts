/**
 * zod loses the promises of checks in two ways, and a lost rejection ends the process. So the parts of a schema get wrappers. Results and errors
 * stay the same.
 *
 * - zod starts several checks at once, and awaits them late or never. So each part's promise is marked as handled.
 * - At a synchronous error, zod 4 drops the promises that it has derived from earlier parts. So those parts stay pending instead of rejecting.
 *
 * The wrappers also slow down the application's own calls of a schema. So they stay only on a schema that is asynchronous.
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

/** The most parts of a schema that are searched, as a getter may make ever new ones. More count as custom code. */
const MAX_PARTS = 10_000;
/** The most parts of a child schema that are searched. It is small, because the search is repeated at each level. */
const MAX_CHILD_PARTS = 20;
/** The kinds of parts that run the application's code. */
const CUSTOM_KINDS = new Set<unknown>(["custom", "transform", "pipe", "ZodEffects", "ZodLazy"]);
/** The fields of a definition that hold the application's functions. */
const OWN_FUNCTIONS = ["fn", "transform"];

const guarded = new WeakSet<Part>();
/** The parts of schemas whose children have their wrappers too. */
const expanded = new WeakSet<Part>();
/** The wrappers made so far. The clones of a schema share its definition, whose functions need only one wrapper. */
const wrappers = new WeakSet<object>();
/** The scopes that a synchronous error has ended. A scope is one run of a schema, or the payload that a list of checks shares. */
const failedScopes = new WeakSet<object>();
/** A scope that never fails. The application's functions run in it, so that their own calls of zod always settle. */
const NO_SCOPE: object = {};
/** The innermost run of a schema or of a list of checks that is on the call stack. */
let currentScope = NO_SCOPE;
/** While a schema has wrappers on trial: the steps that remove them, and whether a part has returned a promise. */
let trial: { readonly undo: (() => void)[]; hasPromise: boolean } | undefined;

/** Wraps the parts of a schema for good. */
export function handleLostRejections(schema: object): void {
  if (hasPart(schema as Part, isCustom, MAX_PARTS)) guard(schema as Part);
}

export function hasAsyncFunction(schema: object): boolean {
  const isAsync = (part: Part) =>
    OWN_FUNCTIONS.some((name) => Object(part._zod?.def?.[name])[Symbol.toStringTag] === "AsyncFunction");
  return hasPart(schema as Part, isAsync, MAX_PARTS);
}

/** Runs a schema whose plain functions may return promises. The wrappers are removed afterwards, unless one did. */
export function runOnTrial<T>(schema: object, run: () => T): T {
  const outer = trial;
  const own: typeof trial = { undo: [], hasPromise: false };
  trial = own;
  try {
    handleLostRejections(schema);
    return run();
  } finally {
    trial = outer;
    if (!own.hasPromise) for (const undo of own.undo) undo();
  }
}

function hasPart(schema: Part, matches: (part: Part) => boolean, maxParts: number): boolean {
  const parts = new Set([schema]);
  for (const part of parts) {
    if (parts.size > maxParts || matches(part)) return true;
    for (const child of childrenOf(part)) parts.add(child);
  }
  return false;
}

function definitionOf(value: unknown): Fields | undefined {
  const part: Part = Object(value);
  return part._zod?.def ?? part._def;
}

function isCustom(part: Part): boolean {
  const definition = definitionOf(part) ?? {};
  return "fn" in definition || ["type", "check", "typeName"].some((field) => CUSTOM_KINDS.has(definition[field]));
}

function childrenOf(part: Part): Part[] {
  const definition = definitionOf(part) ?? {};
  // Other getters, as that of a default, run the application's code.
  const fields = Object.values(Object.getOwnPropertyDescriptors(definition)).flatMap(({ value }) => value);
  const properties = Object.values(part._getCached?.().shape ?? definition["shape"] ?? {});
  const found = [...fields, ...properties, part._zod?.["innerType"]];
  return found.filter((value): value is Part => definitionOf(value) !== undefined);
}

/** Wraps a part of a schema. Its children follow at its first run, so recursion goes only as deep as the inputs. */
function guard(part: Part): Part {
  if (guarded.has(part)) return part;
  mark(guarded, part);
  const run = (call: Call, payload?: object) => {
    if (!expanded.has(part)) {
      for (const child of childrenOf(part)) if (hasPart(child, isCustom, MAX_CHILD_PARTS)) guard(child);
      mark(expanded, part);
    }
    return part._zod ? runInScope(call, payload) : runHandled(call);
  };
  wrap(part._zod ?? part, part._zod ? "run" : "_parse", (call) => run(call));
  wrap(part._zod, "check", run);
  wrap(part._zod?.def, "when", run);
  for (const name of OWN_FUNCTIONS) wrap(part._zod?.def, name, (call) => runHandled(call));
  if (part._zod === undefined) guardGetters(part);
  return part;
}

function mark(parts: WeakSet<Part>, part: Part): void {
  parts.add(part);
  trial?.undo.push(() => parts.delete(part));
}

/** Guards the children that a lazy schema or a getter in a shape makes anew in each run of zod 3. */
function guardGetters(part: Part): void {
  wrap(part._def, "getter", (call) => guard(call() as Part));
  const cached = part._getCached?.();
  if (cached) cached.shape = new Proxy(cached.shape, { get: (shape, key: string) => guard(shape[key] as Part) });
}

function wrap(owner: Fields | undefined, name: string, around: (call: Call, payload: object) => unknown): void {
  const method = owner?.[name];
  if (owner === undefined || typeof method !== "function" || wrappers.has(method)) return;
  const wrapper = (...args: [object]) => around(() => method.apply(owner, args), args[0]);
  wrappers.add(wrapper);
  Reflect.set(owner, name, wrapper);
  trial?.undo.push(() => Reflect.set(owner, name, method));
}

/** Runs a part of a schema in a new scope. `payload` is a check's, and is the scope of all checks in its list. */
function runInScope(call: Call, payload: object = NO_SCOPE): unknown {
  const [outer, scope] = [currentScope, {}];
  try {
    const result = runHandled(call, scope);
    // biome-ignore lint/plugin: Zod itself tells a promise in this way.
    if (!(result instanceof Promise)) return result;
    const isDropped = () => failedScopes.has(outer) || failedScopes.has(payload);
    return runHandled(() => result.catch((error) => (isDropped() ? new Promise(() => {}) : Promise.reject(error))));
  } catch (error) {
    failedScopes.add(scope);
    if (payload !== NO_SCOPE) failedScopes.add(payload);
    throw error;
  }
}

function runHandled(call: Call, scope = NO_SCOPE): unknown {
  const outer = currentScope;
  currentScope = scope;
  try {
    const result = call();
    // biome-ignore lint/plugin: Zod itself tells a promise in this way.
    if (result instanceof Promise) {
      result.catch(() => undefined);
      if (trial) trial.hasPromise = true;
    }
    return result;
  } finally {
    currentScope = outer;
  }
}
