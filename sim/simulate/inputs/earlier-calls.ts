/** The inputs and results of a run so far: whole for generators, and as single texts and numbers for schemas. */

import type { Random } from "../../base/random.js";
import { SkewedRandom } from "./skewed-random.js";

/** A link goes to one of so many latest calls. Old ids must come up, but recent ones are more often still valid. */
const REACHES = [1, 2, 4, 8, Number.POSITIVE_INFINITY];
/** A skewed run moves on to a newer call at one link in so many, and takes another call at one in so many. */
const LINKS_PER_MOVE = 100;
const LINKS_PER_EXCEPTION = 10;
/** Bounds on the parts of one value that are kept, and on the series of a run. A record may have new keys for ever. */
const MAX_PARTS = 32;
const MAX_SERIES = 256;
const ID_KEY = /(^(id|token|key|code|version)|Id|ID|_id|Token|Key)s?$/;

/** The values that earlier calls had at one path, such as `take.result.id`. */
export class Series {
  /** By the id of the call. */
  readonly values = new Map<number, unknown>();
  readonly #ids: number[] = [];
  #hot: number | undefined;

  constructor(readonly path: string) {}

  add(id: number, value: unknown): void {
    this.#ids.push(id);
    this.values.set(id, value);
  }

  /** The id of a call. A skewed run stays with one for a while, so that one order goes through all its states. */
  choose(random: Random): number | undefined {
    const ids = this.#ids;
    if (!(random instanceof SkewedRandom) || random.float() < 1 / LINKS_PER_EXCEPTION)
      return ids[ids.length - 1 - random.below(Math.min(ids.length, random.pick(REACHES)))];
    if (this.#hot === undefined || random.float() < 1 / LINKS_PER_MOVE) this.#hot = ids.at(-1);
    return this.#hot;
  }
}

export function isIdKey(key: string): boolean {
  return ID_KEY.test(key);
}

export class EarlierCalls {
  readonly #series = new Map<string, Series>();
  /** The series of texts and numbers, in three groups for each type: by their key, those that look like ids, and all. */
  readonly #groups = new Map<string, Series[]>();

  at(path: string): Series | undefined {
    return this.#series.get(path);
  }

  /** @param path such as `take.result` */
  add(id: number, path: string, value: unknown): void {
    if (value === undefined || value === null) return;
    if (!this.#series.has(path)) this.#series.set(path, new Series(path));
    this.#series.get(path)?.add(id, value);
  }

  /**
   * Keeps the texts and numbers in a value.
   * @param reused values that it took from earlier calls. A link to their origin outlasts the removal of this call.
   */
  addParts(id: number, root: string, whole: unknown, reused: readonly unknown[] = []): void {
    const parts = [{ path: root, key: "", value: whole }];
    for (const { key, path, value } of parts) {
      if (typeof value === "object" && value !== null && !ArrayBuffer.isView(value)) {
        const isList = Symbol.iterator in value;
        for (const [step, item] of isList ? entriesOf(value as Iterable<unknown>) : Object.entries(value))
          if (parts.push({ path: `${path}.${step}`, key: isList ? key : step, value: item }) > MAX_PARTS) break;
      } else if ((typeof value === "string" || typeof value === "number") && !reused.includes(value)) {
        const typed = `${path} ${typeof value}`;
        if (!this.#series.has(typed) && !this.#register(typed, typeof value, key, root.endsWith(".result"))) continue;
        this.add(id, typed, value);
      }
    }
  }

  /**
   * Picks a series for a field: mostly one with the field's key, or with ids.
   * @param donor the call that gave an earlier field of this input. A token must come from the same call as its id.
   */
  choose(type: string, key: string, random: Random, donor = -1): [Series | undefined, number | undefined] {
    const [alike, ids, all] = [`${type} .${key}`, `${type} ids`, type].map((group) => this.#groups.get(group));
    const ofDonor = key === "" ? undefined : alike?.find(({ values }) => values.has(donor));
    if (ofDonor !== undefined && random.float() < 7 / 8) return [ofDonor, donor];
    const groups = key === "" || isIdKey(key) ? [ids, ids, ids, alike, all] : [alike, alike, alike, ids, all];
    const group = random.pick(groups) ?? all;
    const series = group && random.pick(group);
    return [series, series?.choose(random)];
  }

  #register(path: string, type: string, key: string, isResult: boolean): boolean {
    if (this.#series.size >= MAX_SERIES) return false;
    const series = new Series(path);
    this.#series.set(path, series);
    const isId = isResult && (key === "" || isIdKey(key));
    for (const group of [`${type} .${key}`, type, ...(isId ? [`${type} ids`] : [])])
      this.#groups.set(group, [...(this.#groups.get(group) ?? []), series]);
    return true;
  }
}

/** The first items of a list. More would only crowd out the other series. */
function entriesOf([first, second]: Iterable<unknown>): [string, unknown][] {
  return Object.entries([first, second]);
}
