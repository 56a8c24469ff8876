/**
 * `Date`, `Math` and `crypto` as the rewritten code of a bundle uses them (rewrite.ts). In a command, `initial` or a
 * migration, they give the values of its pin, and refuse what it cannot give (unpinned.ts). All other code gets the
 * real ones, also while a command awaits.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import { isPromise, type Machine } from "../machine.js";
import type { Pin } from "../pin.js";
import { type Sources, unpinnedError, unpinnedSources } from "./unpinned.js";

/** What a function does in a handler with a pin. `real` calls the function itself. */
type Rule = (pin: Pin, args: unknown[], real: (args: unknown[]) => unknown) => unknown;
type Rules = Readonly<Record<PropertyKey, Rule>>;

const DRAWS: Rules = {
  now: (pin) => pin.now,
  random: (pin) => pin.fraction("Math.random"),
  randomUUID: (pin) => pin.uuid("randomUUID"),
};
export const PINNED_NAMES = Object.keys(DRAWS);

const formatNow: Rule = (pin, args, real) =>
  real(pin.rules.pinsDateFormats && args[0] === undefined ? [pin.now] : args);

/** The pin of a machine in memory. Its handlers cannot await, and before Node 24 a storage slows down all promises. */
let synchronous: Pin | undefined;
const asynchronous = new AsyncLocalStorage<Pin>();

function currentPin(): Pin | undefined {
  const pin = asynchronous.getStore();
  // A timer keeps the context of the command that has started it.
  return synchronous ?? (pin?.isInUse === true ? pin : undefined);
}

/** Refuses a handler that consults a pool of random values; see pools.ts. */
export function checkPool(): void {
  if (currentPin()?.rules.refusesUnpinned) throw unpinnedError("a pool of random bytes, as of nanoid or ulid,");
}

function refusing(sources: Sources): Rules {
  const rules = Object.entries(sources).map(([name, draws]): [string, Rule] => [
    name,
    (pin, args, real) => {
      if (pin.rules.refusesUnpinned && draws(args)) throw unpinnedError(`${name}()`);
      return real(args);
    },
  ]);
  return { ...DRAWS, ...Object.fromEntries(rules) };
}

function standInOf(owner: DateConstructor, rules: Rules): DateConstructor {
  // By real function, the one that follows its rule. So a function stays equal to itself.
  const functions = new WeakMap<object, unknown>();
  const standIn: DateConstructor = new Proxy(owner, {
    get(_, key) {
      const value: unknown = Reflect.get(owner, key);
      const rule = Object.hasOwn(rules, key) ? rules[key] : undefined;
      if (rule === undefined || typeof value !== "function") return value;
      if (!functions.has(value)) {
        const real = (args: unknown[]) => Reflect.apply(value, owner, args);
        const apply = (_: unknown, __: unknown, args: unknown[]) => {
          const pin = currentPin();
          return pin === undefined ? real(args) : rule(pin, args, real);
        };
        functions.set(value, new Proxy(value, { apply }));
      }
      return functions.get(value);
    },
    construct(_, args, subclass) {
      const pin = args.length === 0 ? currentPin() : undefined;
      return Reflect.construct(owner, pin === undefined ? args : [pin.now], subclass);
    },
    apply: () => String(new standIn()),
  });
  return standIn;
}

/** Makes the function that returns the stand-in for an object that has rules, and any other value as it is. */
export function createStandIn(): <Value>(value: Value) => Value {
  const { classes, objects } = unpinnedSources();
  const byObject = new Map<unknown, Rules>([
    [Date, DRAWS],
    [Math, DRAWS],
  ]);
  const byPrototype = new Map<unknown, Rules>([
    [Intl.DateTimeFormat.prototype, { format: formatNow, formatToParts: formatNow }],
  ]);
  for (const [object, sources] of objects) byObject.set(object, refusing(sources));
  for (const [{ prototype }, sources] of classes) byPrototype.set(prototype, refusing(sources));
  const standIns = new WeakMap<object, unknown>();
  return <Value>(value: Value) => {
    if (value === null || (typeof value !== "object" && typeof value !== "function")) return value;
    // Fake timers replace `Date`.
    const rules = Object.is(value, Date)
      ? DRAWS
      : (byObject.get(value) ?? byPrototype.get(Object.getPrototypeOf(value)));
    if (rules === undefined) return value;
    if (!standIns.has(value)) standIns.set(value, standInOf(value as unknown as DateConstructor, rules));
    return standIns.get(value) as Value;
  };
}

/** Gives a machine of rewritten code, and its earlier versions, the means to run a handler with a pin. */
export function acceptingPins(machine: Machine): Machine {
  const withPin = machine.isDurable === true ? withPinAcrossAwaits : withPinUntilReturn;
  return { ...machine, withPin, previous: machine.previous && acceptingPins(machine.previous) };
}

function withPinUntilReturn<Result>(pin: Pin, call: () => Result): Result {
  const outer = synchronous;
  synchronous = pin;
  try {
    return call();
  } finally {
    synchronous = outer;
  }
}

/** The caller ends the pin's use, because a store may wait for statements that the handler has not awaited. */
function withPinAcrossAwaits<Result>(pin: Pin, call: () => Result): Result {
  pin.isInUse = true;
  return asynchronous.run(pin, () => {
    const result = call();
    // The query of an ORM computes its defaults only when its `then` is called.
    return isPromise(result) ? (new Promise((resolve, reject) => result.then(resolve, reject)) as Result) : result;
  });
}
