/** Seeded programs that read and change a state in ordinary ways. A program logs all that it observes. */

import { inspect, isDeepStrictEqual } from "node:util";
import { Random } from "../../../../sim/base/random.js";
import { contentsOf, copyGraph, define, describeGraph, isObject, type Kind, kindOf, showScalar } from "./graphs.js";

export type State = Record<string, unknown>;
type Operation<Target> = (target: Target) => unknown;
type Collection = Map<unknown, unknown> | Set<unknown>;

const KEYS = ["a", "b", "c", "d", "2", "10", "of", "size", "length"];
const SCALARS = [0, 1, 2, 3, -0, Number.NaN, 7n, "a", "b", "", true, null, undefined];
const SET_OPERATIONS = [
  "union",
  "intersection",
  "difference",
  "symmetricDifference",
  "isSubsetOf",
  "isSupersetOf",
  "isDisjointFrom",
];
const range = (length: number) => Array.from({ length }, (_, at) => at);

/** The collections lie on both sides of each size at which the undo log changes its method. */
export function initialState(isLarge: boolean): State {
  const owner = { name: "ada", tags: ["x"] };
  return {
    owner,
    list: [owner, ...range(8).map((id) => ({ id }))],
    fields: Object.fromEntries(KEYS.slice(0, 6).map((key) => [key, { key }])),
    few: new Map<unknown, unknown>([[owner, 1], ...KEYS.slice(0, 3).map((key) => [key, { key }] as const)]),
    many: new Map(range(40).map((id) => [id, id % 8 === 0 ? { id } : id])),
    words: new Set(KEYS),
    members: new Set([owner, ...range(40)]),
    numbers: new Set(range(isLarge ? 1100 : 40)),
    at: new Date(5),
    bytes: Uint8Array.of(97, 98, 99),
  };
}

export class Program {
  readonly #random: Random;
  /** The objects that the program has met, which it goes on using. */
  readonly #held: object[];
  readonly #iterators: Iterator<unknown>[] = [];
  readonly #log: string[] = [];

  constructor(
    seed: number,
    private readonly state: State,
  ) {
    this.#random = new Random(seed);
    this.#held = [state];
  }

  /** Returns the log, and some of the objects. */
  run(): { log: string[]; objects: unknown } {
    const { state } = this;
    for (const [name, fresh] of Object.entries(initialState(false))) {
      state[name] ??= fresh;
      if (this.#below(2) === 0) this.#show(state[name]);
    }
    for (let steps = 1 + this.#below(40); steps > 0; steps--) this.#step(this.#pick(this.#held));
    this.#log.push(describeGraph(this.#held));
    // This keeps the state small.
    for (const name of Object.keys(state)) if (this.#below(12) === 0) Reflect.deleteProperty(state, name);
    return { log: this.#log, objects: [this.#pick(this.#held), { inner: this.#pick(this.#held) }] };
  }

  #step(target: object): void {
    const kind = this.#below(6) === 0 ? "any" : kindOf(target);
    const operations = this.#operations[kind] as Operation<object>[];
    const at = this.#below(operations.length);
    try {
      this.#log.push(`${kind} ${at}: ${this.#show(operations[at]?.(target))}`);
    } catch (error) {
      this.#log.push(`${kind} ${at}: ${(error as Error).name}`);
    }
  }

  #below(bound: number): number {
    return this.#random.below(Math.max(bound, 1));
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#below(items.length)] as Item;
  }

  #show(value: unknown): string {
    if (!isObject(value)) return showScalar(value);
    if (!this.#held.includes(value)) this.#held.push(value);
    return `@${this.#held.indexOf(value)}`;
  }

  #value(): unknown {
    const choice = this.#below(6);
    if (choice < 4) return this.#pick(SCALARS);
    if (choice === 4) return this.#pick(this.#held);
    const made = this.#pick<() => object>([
      () => ({ a: this.#value(), b: this.#value() }),
      () => [this.#value(), this.#value()],
      () => new Map(range(3).map(() => [this.#value(), this.#value()])),
      () => new Set(range(3).map(() => this.#value())),
      () => new Date(this.#below(9)),
      () => Uint8Array.of(97, 97 + this.#below(9), 99),
      () => Object.create(null),
    ])();
    this.#show(made);
    return made;
  }

  #field(object: object): string {
    return this.#pick([...Object.keys(object), this.#pick(KEYS), this.#pick(KEYS)]);
  }

  #key(collection: Collection): unknown {
    const keys = [...collection.keys()];
    return this.#below(4) === 0 ? this.#value() : this.#pick(this.#below(2) === 0 ? keys : keys.slice(0, 3));
  }

  #index({ length }: unknown[]): number {
    return this.#below(2 * length + 3) - length - 1;
  }

  /** A loop's body that logs its arguments, and changes the collection in its first rounds. */
  #meddler(target: object): (...args: unknown[]) => void {
    let left = 4;
    return (...args) => {
      if (left-- < -40) return;
      this.#log.push(args.map((each) => this.#show(each)).join());
      if (left >= 0) this.#step(target);
    };
  }

  #keep(iterator: Iterator<unknown>): void {
    this.#iterators.push(iterator);
  }

  /** A frozen object that holds a view enters the state as a copy, and so is no longer frozen in the next program. */
  #freeze(object: object, holdState: () => unknown): boolean {
    holdState();
    return Object.isFrozen(Object.freeze(object));
  }

  readonly #ofCollections: Operation<Collection>[] = [
    (it) => it.has(this.#key(it)),
    (it) => it.delete(this.#key(it)),
    (it) => it.delete(this.#key(it)),
    (it) => it.size,
    (it) => this.#below(8) === 0 && it.clear(),
    (it) => it.forEach(this.#meddler(it)),
    (it) => this.#keep(it[this.#pick(["keys", "values", "entries"] as const)]()),
    (it) => [...it].slice(0, 5),
    (it) => [...it.values()].slice(-5),
    (it) => range(this.#below(12)).map(() => it.delete(it.keys().next().value)),
    (it) => {
      let left = 6;
      for (const _ of it) if (left-- > 0) it.delete(this.#key(it));
      return left;
    },
  ];

  readonly #operations = {
    object: [
      (it) => it[this.#field(it)],
      (it) => Reflect.set(it, this.#field(it), this.#value()),
      (it) => Reflect.set(it, this.#field(it), this.#value()),
      (it) => Reflect.deleteProperty(it, this.#field(it)),
      (it) => `${this.#field(it) in it} ${Object.hasOwn(it, this.#field(it))} ${typeof it["toString"]}`,
      (it) => ({ ...it, z: this.#value() }),
      (it) => Object.assign(it, { b: this.#value(), 3: this.#value() }),
      (it) => Object.values(it),
      (it) => define(it, this.#pick([...KEYS, "__proto__"]), this.#value()),
      (it) => {
        const key = this.#field(it);
        const value = it[key];
        return Reflect.deleteProperty(it, key) && define(it, key, value);
      },
      (it) => {
        for (const key in it) this.#log.push(`${key} ${this.#below(4) === 0 && Reflect.deleteProperty(it, key)}`);
      },
      (it) => it !== this.state && this.#freeze(it, () => Object.assign(it, { root: this.state })),
    ] satisfies Operation<State>[],
    array: [
      (it) => it.at(this.#index(it)),
      (it) => Reflect.set(it, this.#below(it.length + 1), this.#value()),
      (it) => it.push(this.#value(), this.#value()),
      (it) => it.unshift(this.#value()),
      (it) => it.pop(),
      (it) => it.shift(),
      (it) => it.splice(this.#index(it), this.#below(3), this.#value()),
      (it) => it.splice(this.#index(it), this.#index(it)),
      (it) => Reflect.apply(it.splice, it, [this.#index(it), undefined].slice(0, this.#below(3))),
      (it) => Array.prototype.splice.call(it, this.#index(it), 1, this.#value(), this.#value()),
      (it) => it.sort(byRank),
      (it) => it.reverse(),
      (it) => Reflect.set(it, "length", Math.max(it.length - this.#below(3), 0)),
      (it) => it.fill(this.#value(), this.#index(it), this.#index(it)),
      (it) => it.copyWithin(this.#index(it), this.#index(it)),
      (it) => `${it.includes(this.#value())} ${it.indexOf(this.#pick(it))} ${it.lastIndexOf(this.#pick(this.#held))}`,
      (it) => it.slice(this.#index(it)),
      (it) => it[this.#pick(["find", "findLast", "findIndex", "filter", "some", "every"]) as "find"](isObject),
      (it) =>
        it
          .map((item) => item)
          .concat(it)
          .slice(-12),
      (it) => it.flatMap((item, at) => [item, at]).slice(0, 12),
      (it) => it.forEach(this.#meddler(it)),
      (it) => it.reduce((best, item) => (byRank(item, best) > 0 ? item : best), 0),
      (it) => it.reduceRight((first) => first),
      (it) => [it.toSorted(byRank), it.toReversed(), new Set(it)],
      (it) => this.#keep(it[this.#pick(["keys", "values", "entries"] as const)]()),
      (it) => range(20).map(() => it.push(it.shift())).length,
      (it) => {
        // No snapshot takes a hole, so the holes are filled again.
        Reflect.set(it, it.length + 2, 1);
        Reflect.deleteProperty(it, this.#below(it.length));
        this.#log.push(Object.keys(this.#below(2) === 0 ? it.reverse() : it).join());
        for (const at of range(it.length)) if (!(at in it)) it[at] = at;
      },
      (it) => this.#freeze(it, () => it.push(this.state)),
    ] satisfies Operation<unknown[]>[],
    map: [
      ...this.#ofCollections,
      (it) => it.get(this.#key(it)),
      (it) => it.set(this.#key(it), this.#value()),
      (it) => it.set(this.#value(), this.#value()),
      (it) => new Map(it),
      (it) => {
        const key = this.#key(it);
        const value = it.get(key);
        return it.delete(key) && it.set(key, value);
      },
    ] satisfies Operation<Map<unknown, unknown>>[],
    set: [
      ...this.#ofCollections,
      (it) => it.add(this.#value()),
      (it) => new Set(it),
      (it) => {
        const member = this.#key(it);
        return it.delete(member) && it.add(member);
      },
      (it) => {
        const other = this.#pick(this.#held.filter((each) => each instanceof Set));
        return Reflect.get(it, this.#pick(SET_OPERATIONS))?.call(it, other);
      },
    ] satisfies Operation<Set<unknown>>[],
    date: [
      (it) => it.setTime(this.#below(9)),
      (it) => it.setUTCFullYear(1980 + this.#below(9)),
      (it) => new Date(it).toISOString(),
    ] satisfies Operation<Date>[],
    bytes: [
      (it) => Reflect.set(it, this.#below(3), 97 + this.#below(26)),
      (it) => it.subarray(1).reverse().join(),
      (it) => new DataView(it.buffer, it.byteOffset).setUint8(0, 65 + this.#below(9)),
      (it) => new TextDecoder().decode(it),
    ] satisfies Operation<Uint8Array>[],
    any: [
      (it) => describeGraph(structuredClone({ it, other: this.#pick(this.#held) })),
      (it) => JSON.stringify(it),
      (it) => `${Object.prototype.toString.call(it)} ${it.constructor?.name}`,
      // A frozen object without a prototype shows its fields, but under the name of the shell's class.
      (it) => /View(?!: null prototype)/.test(inspect(it, { depth: 1 })),
      (it) => isComparable(it) && isDeepStrictEqual(it, copyGraph(it)),
      () => this.#pick(this.#iterators)?.next().value,
      () => this.#pick(this.#iterators)?.next().value,
      (it) => Reflect.set(this.state, this.#pick(KEYS), it),
    ] satisfies Operation<object>[],
  } satisfies Record<Kind | "any", unknown>;
}

function byRank(one: unknown, other: unknown): number {
  const rank = (item: unknown) => (isObject(item) ? contentsOf(item).length : String(item).length);
  return rank(one) - rank(other);
}

/** Comparing circular data can take very long. Bun reads a collection natively, and so sees keys that are hidden. */
function isComparable(value: unknown, levels = 3): boolean {
  if (!isObject(value)) return true;
  if ("bun" in process.versions && (value instanceof Map || value instanceof Set)) return false;
  return levels > 0 && contentsOf(value).every((item) => isComparable(item, levels - 1));
}
