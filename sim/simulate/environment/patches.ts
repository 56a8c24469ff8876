/** Replaces properties of the process's global objects for a while. */

import { currentEnvironment, type Environment } from "./environment.js";

/** The behaviour of a function in simulated code. `real` calls or constructs the original. */
export type Substitute<Self = unknown> = (
  environment: Environment,
  args: unknown[],
  real: (...args: unknown[]) => unknown,
  self: Self,
) => unknown;

export class Patches {
  readonly #restorers: (() => void)[] = [];

  define(owner: object, key: string, descriptor: PropertyDescriptor): void {
    const own = Object.getOwnPropertyDescriptor(owner, key);
    const enumerable = own?.enumerable ?? false;
    if (!Reflect.defineProperty(owner, key, { ...descriptor, configurable: true, enumerable })) return;
    this.#restorers.push(() =>
      own === undefined ? Reflect.deleteProperty(owner, key) : Reflect.defineProperty(owner, key, own),
    );
  }

  set(owner: object, key: string, value: unknown): void {
    this.define(owner, key, { value, writable: true });
  }

  /** Substitutes a function for simulated code. All other code gets the original. */
  method<Owner extends object>(owner: Owner, key: string, substitute: Substitute<Owner>): void {
    const original = Reflect.get(owner, key);
    if (typeof original === "function") this.set(owner, key, new Proxy(original, { apply: applying(substitute) }));
  }

  /** Substitutes a class for simulated code. `instance.constructor` stays equal to it. */
  class(owner: object, key: string, construct: Substitute, call = construct): void {
    const original = Reflect.get(owner, key);
    if (typeof original !== "function") return;
    const proxy: unknown = new Proxy(original, {
      apply: applying(call),
      construct(target, args, subclass) {
        const real = (...given: unknown[]): object =>
          Reflect.construct(target, given, subclass === proxy ? target : subclass);
        const environment = currentEnvironment();
        return environment === undefined ? real(...args) : (construct(environment, args, real, undefined) as object);
      },
    });
    this.set(owner, key, proxy);
    this.set(original.prototype, "constructor", proxy);
  }

  undo(): void {
    for (const restore of this.#restorers.splice(0).reverse()) restore();
  }
}

function applying<Self>(substitute: Substitute<Self>) {
  return (target: CallableFunction, self: Self, args: unknown[]): unknown => {
    const environment = currentEnvironment();
    if (environment === undefined) return Reflect.apply(target, self, args);
    return substitute(environment, args, (...given) => Reflect.apply(target, self, given), self);
  };
}
