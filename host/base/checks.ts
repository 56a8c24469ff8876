/**
 * The checks of the library's arguments. Types protect TypeScript programs from most mistakes. JavaScript programs, and
 * casts, get a message that names the value and says what to give instead.
 */

/** The longest delay that `setTimeout` accepts. A longer one would end at once. */
export const MAX_MS = 0x7fffffff;
const MAX_ID = 0xffffffff;

export function isBytes(value: unknown): value is Uint8Array {
  // biome-ignore lint/plugin: the second check is for values from another realm, such as a vm or a test runner.
  return value instanceof Uint8Array || Object.prototype.toString.call(value) === "[object Uint8Array]";
}

/** The error for a value that is not a Uint8Array. */
export function notBytesError(what: string, value: unknown): TypeError {
  const hint = typeof value === "string" ? "encode it with new TextEncoder().encode(...)" : "give its bytes";
  return new TypeError(`${what} must be a Uint8Array and is ${kindOf(value)}: ${hint}`);
}

/** Throws a TypeError unless the value is a Uint8Array. */
export function expectBytes(what: string, value: unknown): asserts value is Uint8Array {
  if (!isBytes(value)) throw notBytesError(what, value);
}

/** Throws a TypeError unless the value is an object with these methods. */
export function expectObject(what: string, value: unknown, methods: readonly string[] = []): void {
  if (typeof value !== "object" || value === null)
    throw new TypeError(`${what} is ${kindOfSecret(value)}: give an object`);
  for (const method of methods) {
    if (typeof Reflect.get(value, method) !== "function") throw new TypeError(`${what} has no method ${method}()`);
  }
}

/** Throws a TypeError if a state machine's `apply` or `restore` is declared `async`. */
export function expectSynchronous(machine: object): void {
  for (const method of ["apply", "restore"]) {
    if (Object.prototype.toString.call(Reflect.get(machine, method)) !== "[object AsyncFunction]") continue;
    throw new TypeError(
      `${method}() of the state machine is async, but the node does not wait for it: remove async and await there, ` +
        "or use defineDurableMachine",
    );
  }
}

/** Throws a TypeError unless the value is a non-empty string. */
export function expectText(what: string, value: unknown): asserts value is string {
  if (typeof value !== "string" || value === "")
    throw new TypeError(`${what} is ${kindOf(value)}: give a non-empty string`);
}

/**
 * Checks the option `data`. A value of undefined is refused, because it usually comes from a variable that is not set.
 * @param isNeeded whether the option must not be left out either
 */
export function checkDataOption(options: { readonly data?: string | null | undefined }, isNeeded = false): void {
  if (options.data === undefined && (isNeeded || "data" in options))
    throw new TypeError("data is undefined: give a directory, or data: null to lose everything at a stop");
  if (options.data !== undefined && options.data !== null) expectText("data", options.data);
}

export function expectNumber(what: string, value: unknown): void {
  if (typeof value !== "number") throw new TypeError(`${what} is ${kindOf(value)}: give a number`);
}

/** Throws a RangeError unless the value is a node id of at least `min`. */
export function expectNodeId(what: string, value: unknown, min = 1): void {
  expectWhole(what, value, min, MAX_ID);
}

/** Throws a RangeError unless the value is a whole number from `min` to `max`. */
export function expectWhole(what: string, value: unknown, min: number, max: number): void {
  if (Number.isInteger(value) && (value as number) >= min && (value as number) <= max) return;
  throw new RangeError(`${what} is ${kindOf(value)}: give a whole number from ${min} to ${max}`);
}

/** Throws a RangeError unless the value is undefined, or a time in ms that `setTimeout` accepts. */
export function expectTime(what: string, value: unknown): void {
  if (value === undefined || (typeof value === "number" && value >= 0 && value <= MAX_MS)) return;
  throw new RangeError(`${what} is ${kindOf(value)}: give ms, from 0 to ${MAX_MS}`);
}

/** Throws a TypeError unless the value is a function or undefined. */
export function expectFunction(what: string, value: unknown): void {
  if (value !== undefined && typeof value !== "function") {
    throw new TypeError(`${what} is ${kindOf(value)}: give a function, or leave it out`);
  }
}

/** Like {@link kindOf}, for a value that may be a key or a token. */
export function kindOfSecret(value: unknown): string {
  return typeof value === "string" && value !== "" ? "a string" : kindOf(value);
}

/** A value as messages show it. */
export function kindOf(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (value === "") return "an empty string";
  if (typeof value === "string")
    return `the string ${JSON.stringify(value.length > 40 ? `${value.slice(0, 40)}...` : value)}`;
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "object") return `an object (${Object.prototype.toString.call(value).slice(8, -1)})`;
  return typeof value === "function" ? "a function" : String(value);
}
