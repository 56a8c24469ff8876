/** The texts and numbers of the initial state, such as the names of accounts. No schema tells them, and no call may ever return them. */

import type { Random } from "../../base/random.js";
import { isObject } from "../checks/difference.js";

/** The items of a collection that are used. The first ones are enough, because calls must meet the same ones. */
const MAX_ITEMS = 32;
const MAX_VISITS = 10_000;
const LIKELY_WEIGHT = 4;

export class InitialValues {
  /** The texts and numbers of the initial state, by type and path, such as `string .products.sku`. */
  readonly #groups = new Map<string, unknown[]>();
  /** By type and name of a field, the groups to choose from. A likely group is listed many times. */
  readonly #choices = new Map<string, unknown[][]>();

  add(state: unknown): void {
    const queue = [{ value: state, path: "", isRow: false }];
    for (const { isRow, path, value } of queue) {
      if (!isObject(value)) this.#keep(path, value);
      if (!isObject(value) || ArrayBuffer.isView(value) || queue.length > MAX_VISITS) continue;
      const isCollection = Symbol.iterator in value;
      const entries = isCollection ? [...(value as Set<unknown>).entries()] : Object.entries(value);
      const isUniform = new Set(entries.map(([, item]) => typeof item)).size === 1;
      const hasNames = isCollection ? "get" in value : isUniform && !isRow;
      for (const [key, item] of entries.slice(0, MAX_ITEMS)) {
        if (hasNames) for (const name of [key, Number(key)]) this.#keep(`${path}.id`, name);
        queue.push({ value: item, path: isCollection ? path : `${path}.${key}`, isRow: Array.isArray(value) });
      }
    }
  }

  /** Picks a value of the initial state. A field such as `productId` mostly gets one from a path like `products.id`. */
  choose(type: string, key: string, random: Random): unknown {
    let choices = this.#choices.get(`${type} ${key}`);
    if (choices === undefined) {
      const groups = [...this.#groups].filter(([name]) => name.startsWith(type));
      const stem = key.toLowerCase().replace(/(?<=.)_?(id|name|key)?s?$/, "");
      const related = groups.filter(([name]) => stem !== "" && name.toLowerCase().includes(stem));
      const likely = related.length > 0 ? related : groups.filter(([name]) => /\w\.id$/.test(name));
      // Without a likely group, most choices give nothing.
      const favoured = likely.length > 0 ? likely.map(([, values]) => values) : [[undefined]];
      choices = [...groups.map(([, values]) => values), ...Array<unknown[][]>(LIKELY_WEIGHT).fill(favoured).flat()];
      this.#choices.set(`${type} ${key}`, choices);
    }
    return random.pick(random.pick(choices));
  }

  #keep(path: string, value: unknown): void {
    // Counters start at 0 or 1, which calls get anyway.
    const isTelling = typeof value === "number" && (value > 1 || (value === 1 && path.endsWith(".id")));
    if (!isTelling && (typeof value !== "string" || value === "")) return;
    const name = `${typeof value} ${path}`;
    this.#groups.set(name, [...new Set(this.#groups.get(name)).add(value)].slice(0, MAX_ITEMS));
  }
}
