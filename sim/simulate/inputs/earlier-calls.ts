/** The inputs and results of a run so far: whole for generators, and as single texts and numbers for schemas. */

import type { Random } from "../../base/random.js";
import type { Recipe } from "../calls.js";
import { SmallWorld } from "./small-world.js";

/** A link goes to one of this many latest calls. Old ids must come up, but recent ones are more often still valid. */
const REACHES = [1, 2, 4, 8, Number.POSITIVE_INFINITY];
/** The most texts and numbers of one input or result that are kept for reuse. */
const MAX_PARTS = 32;
const MAX_PLACES = 256;
const ID_KEY = /(^(id|token|key|code|version)|Id|ID|_id|Token|Key)s?$/;
/** The key that stands for all the keys of a record, in place of a property's name. */
const RECORD_KEY = "(key)";

type Part = "input" | "result" | "caller";

/** The values that earlier calls had at one path, such as `take.result.id`. */
export class Series {
  readonly #ids: number[] = [];
  readonly #values: unknown[] = [];

  constructor(readonly path: string) {}

  add(id: number, value: unknown): void {
    this.#ids.push(id);
    this.#values.push(value);
  }

  /** The value that the call with this id had; undefined if it had none. */
  of(id: number): unknown {
    const at = id < 0 ? -1 : this.#ids.lastIndexOf(id);
    return at < 0 ? undefined : this.#values[at];
  }

  /** Picks one of the calls that had a value here, mostly a recent one, and returns its id. */
  choose(random: Random): number | undefined {
    const ids = this.#ids;
    if (random instanceof SmallWorld) return random.pickLatest(ids);
    return ids[ids.length - 1 - random.below(Math.min(ids.length, random.pick(REACHES)))];
  }
}

export function isIdKey(key: string): boolean {
  return ID_KEY.test(key);
}

/** Whether an object's keys may be ids, because all its values have one type. */
function mayBeRecord(object: object): boolean {
  const values = Object.values(object);
  return values.length > 1 && values.every((value) => typeof value === typeof values[0]);
}

/** A place in the inputs or results of a call. A tree of them spares each call the making of paths. */
class Place {
  readonly children = new Map<string, Place>();
  readonly series: Partial<Record<"whole" | "string" | "number", Series>> = {};

  /** `key` is the name of the nearest property in the path. */
  constructor(
    readonly path: string,
    readonly key: string,
    readonly isResult: boolean,
  ) {}
}

export class EarlierCalls {
  readonly #calls = new Map<string, Record<Part, Place>>();
  readonly #series = new Map<string, Series>();
  /** The series of texts and numbers, in groups for each type: by their key, the results by their key, those that look like ids, and all. */
  readonly #groups = new Map<string, Series[]>();
  #places = 0;
  /** How many more parts of the value that is being added may be kept. */
  #room = 0;

  /** `keepsParts` says whether single texts and numbers are kept too, beside whole inputs and results. */
  constructor(private readonly keepsParts: boolean) {}

  /** The values that earlier calls had at a path, such as `take.result whole`. */
  at(path: string): Series | undefined {
    return this.#series.get(path);
  }

  /**
   * Records the input or the result of a call.
   * @param reused parts that came from earlier calls. A link to their origin outlasts the removal of this call.
   * @param isRefused its texts and numbers would crowd out those that work
   */
  add(id: number, name: string, part: Part, value: unknown, reused?: Recipe["reused"], isRefused = false): void {
    if (value === undefined || value === null) return;
    let places = this.#calls.get(name);
    if (places === undefined) {
      const placeOf = (each: Part) => new Place(`${name}.${each}`, "", each === "result");
      places = { input: placeOf("input"), result: placeOf("result"), caller: placeOf("caller") };
      this.#calls.set(name, places);
    }
    this.#seriesAt(places[part], "whole").add(id, value);
    this.#room = MAX_PARTS;
    if (this.keepsParts && !isRefused) this.#addParts(id, places[part], value, reused);
  }

  /** Picks a series for a field: mostly one with the field's key, or with ids. */
  choose(type: string, key: string, random: Random): Series | undefined {
    const [alike, ids, all] = [`${type} .${key}`, `${type} ids`, type].map((group) => this.#groups.get(group));
    const groups = key === "" || isIdKey(key) ? [ids, ids, ids, alike, all] : [alike, alike, alike, ids, all];
    const group = random.pick(groups) ?? all;
    return group && random.pick(group);
  }

  /** A series of results with this key, such as the tokens of `login`. */
  returned(type: string, key: string, random: Random): Series | undefined {
    const group = this.#groups.get(`${type} result .${key}`);
    return group && random.pick(group);
  }

  #addParts(id: number, place: Place | undefined, value: unknown, reused: Recipe["reused"] | undefined): void {
    if (place === undefined || this.#room-- <= 0) return;
    if (typeof value === "string" || typeof value === "number") {
      if (!reused?.some((link) => link?.value === value && link.path !== ""))
        this.#seriesAt(place, typeof value as "string" | "number").add(id, value);
    } else if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return;
    else if (Symbol.iterator in value) {
      // More than two items would crowd out the other series, so each call keeps another one beside the first.
      const items = Array.isArray(value) ? value : [...(value as Iterable<unknown>)];
      const other = 1 + (id % Math.max(1, items.length - 1));
      this.#addParts(id, this.#childOf(place, "0", place.key), items[0], reused);
      this.#addParts(id, this.#childOf(place, "1", place.key), items[other], reused);
    } else {
      const keys = Object.keys(value);
      if (place.isResult && mayBeRecord(value))
        this.#addParts(id, this.#childOf(place, RECORD_KEY, RECORD_KEY), keys[id % keys.length], reused);
      for (const key of keys) this.#addParts(id, this.#childOf(place, key, key), Reflect.get(value, key), reused);
    }
  }

  #childOf({ children, isResult, path }: Place, step: string, key: string): Place | undefined {
    if (!children.has(step) && this.#places++ < MAX_PLACES)
      children.set(step, new Place(`${path}.${step}`, key, isResult));
    return children.get(step);
  }

  #seriesAt({ isResult, key, path, series: known }: Place, type: keyof Place["series"]): Series {
    if (known[type] !== undefined) return known[type];
    const series = new Series(`${path} ${type}`);
    known[type] = series;
    this.#series.set(series.path, series);
    const groups = [`${type} .${key}`, type];
    if (isResult) groups.push(`${type} result .${key}`);
    if (isResult && (key === "" || isIdKey(key))) groups.push(`${type} ids`);
    for (const group of groups) this.#groups.set(group, [...(this.#groups.get(group) ?? []), series]);
    return series;
  }
}
