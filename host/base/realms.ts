/**
 * Recognizes instances of built-in classes from any realm, which `instanceof` does not. Jest, and Vitest's `vmThreads`,
 * run a program in a `node:vm` context with its own `Error`, `Promise` and so on. The values that Node's modules create
 * there belong to the classes of the main context.
 */

type BuiltIn<Instance> = (abstract new (...args: never[]) => Instance) & { readonly prototype: Instance };

/** Like `instanceof`, for a class of the JavaScript engine. A program's own class of the same name does not match. */
export function isInstance<Instance>(value: unknown, kind: BuiltIn<Instance>): value is Instance {
  if (value instanceof kind) return true;
  if (typeof value !== "object" || value === null) return false;
  try {
    for (let each = Object.getPrototypeOf(value); each !== null; each = Object.getPrototypeOf(each))
      if (each.constructor?.name === kind.name && String(each.constructor).includes("[native code]")) return true;
  } catch {
    // A getter has thrown, which no built-in class does.
  }
  return false;
}

export function isError(value: unknown): value is Error {
  return isInstance(value, Error);
}

/** Whether a value is a URL. Under jsdom, the global class is not the one of `node:url`. */
export function isUrl(value: unknown): value is URL {
  return Object.prototype.toString.call(value) === "[object URL]";
}
