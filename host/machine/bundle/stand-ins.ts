/**
 * `Date`, `Math` and `crypto` as the rewritten code of a bundle uses them (rewrite.ts). In a command, `initial` or a
 * migration, they give the values of its pin. All other code gets the real ones, also while a command awaits.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import nodeCrypto from "node:crypto";
import { isPromise, type Machine } from "../machine.js";
import type { Pin } from "../pin.js";

/** `getRandomValues` is left out: libraries keep a pool of its bytes, and would use them outside commands too. */
const DRAWS: Readonly<Record<PropertyKey, (pin: Pin) => unknown>> = {
  now: (pin) => pin.now,
  random: (pin) => pin.fraction("Math.random"),
  randomUUID: (pin) => pin.uuid("randomUUID"),
};
export const PINNED_NAMES = Object.keys(DRAWS);

/** The pin of a machine in memory. Its handlers cannot await, and before Node 24 a storage slows down all promises. */
let synchronous: Pin | undefined;
const asynchronous = new AsyncLocalStorage<Pin>();
/** By real function, its pinned one. So a function stays equal to itself. */
const pinnedFunctions = new WeakMap<object, unknown>();

function currentPin(): Pin | undefined {
  const pin = asynchronous.getStore();
  // A timer keeps the context of the command that has started it.
  return synchronous ?? (pin?.isInUse === true ? pin : undefined);
}

const TRAPS: ProxyHandler<DateConstructor> = {
  get(owner, key) {
    const real: unknown = Reflect.get(owner, key);
    const draw = Object.hasOwn(DRAWS, key) ? DRAWS[key] : undefined;
    if (draw === undefined || typeof real !== "function") return real;
    if (!pinnedFunctions.has(real))
      pinnedFunctions.set(real, (...args: unknown[]) => {
        const pin = currentPin();
        return pin === undefined ? Reflect.apply(real, owner, args) : draw(pin);
      });
    return pinnedFunctions.get(real);
  },
  construct(kind, args, subclass) {
    const pin = args.length === 0 ? currentPin() : undefined;
    return Reflect.construct(kind, pin === undefined ? args : [pin.now], subclass);
  },
  apply: (kind) => String(new new Proxy(kind, TRAPS)()),
};

/** Makes the function that returns the stand-in for `Date`, `Math` or `crypto`, and any other value as it is. */
export function createStandIn(): <Value>(value: Value) => Value {
  const owners = new Set<unknown>([Date, Math, nodeCrypto, nodeCrypto.webcrypto, globalThis.crypto ?? nodeCrypto]);
  // Fake timers replace `Date`.
  return (value) =>
    owners.has(value) || value === Date ? (new Proxy(value as DateConstructor, TRAPS) as typeof value) : value;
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
