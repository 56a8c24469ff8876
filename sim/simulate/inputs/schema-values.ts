/**
 * Draws a value for a JSON Schema. Most values are small, so that calls meet the same keys, or come from earlier calls, as ids do. Some are
 * bounds or odd texts. A lower choice gives a simpler value, which is how shrinking works.
 */

import type { InputPart } from "../checks/input-parts.js";
import { isIdKey } from "./earlier-calls.js";
import { type FlatSchema, flatten, type JsonSchema, merge } from "./json-schema.js";
import { drawMatch, matches, usualMatch } from "./patterns.js";
import type { RecordedRandom } from "./recorded-random.js";

export interface DrawContext {
  readonly random: RecordedRandom;
  now(): number;
  /** Notes that the value has a part of its schema, and returns that part. */
  readonly enter: (parent: Pick<InputPart, "children"> | undefined, step: string) => Part;
  /**
   * Offers to reuse an earlier value. Call it for each text and number, so that links stay in place while shrinking.
   * @returns a value of an earlier call with the type of `fresh`; or else `fresh`
   */
  reuse<Value>(fresh: Value, key: string, fits: ((value: Value) => boolean) | undefined): Value;
}

/** The part of a schema whose coverage is tracked; undefined where parts are not tracked. */
type Part = InputPart | undefined;

/** The depth to which the parts of a schema are tracked, because a recursive schema has parts without end. */
const MAX_TRACKED_DEPTH = 4;
/** After this many nested values, an input gets only the parts that its schema requires. */
const MAX_VALUES = 128;
const MAX_FREE_DEPTH = 6;
const MAX_DEPTH = 24;
const ANY_TYPES = ["integer", "string", "boolean", "null", "array", "object"];
const EXTRA_ITEMS = [0, 1, 1, 2, 2, 3, 5, "bound"] as const;

/** The bound for a number that has none. Larger ones would make sums inexact, which few machines promise to avoid. */
const OPEN_END = 2 ** 31;
const SPANS = [4, 4, 4, 10, 10, 10, 10, 100, 100, 1000, 1e5, "whole", "whole", "whole", "below", "bound"] as const;
const FRACTIONS = [1, 1, 1, 1, 1, 1, 0.1, 0.01];
const TIME_KEY = /(^(at|time|timestamp|date|until|deadline|due|expires|expiry)|At|_at|Time|Date|Until|Deadline)$/;
const [HOUR, DAY, YEAR] = [36e5, 864e5, 365 * 864e5];
/** The steps by which a drawn time differs from now, in ms. Most are small, so that deadlines pass within a run. */
const TIME_STEPS = [1000, 6e4, HOUR, DAY, 1, -1000, "far"] as const;
const FAR_TIME_STEPS = [7 * DAY, -DAY, YEAR, -5 * YEAR];

const WORDS = ["a", "b", "c", "d"];
/** The number of different simple texts that a run usually draws. Only some small worlds have more. */
const USUAL_WORDS = 3;
/** Texts that a comparison may confuse with the usual simple texts. */
const SIMILAR_WORDS = ["A", "B", "ab", "a "];
const TEXT_KINDS = [
  ...Array<"usual">(8).fill("usual"),
  "new",
  "new",
  "new",
  "new",
  "similar",
  "odd",
  "odd",
  "long",
] as const;
const ODD_WORDS = ["", " ", "0", "42", "a b", "a/b", "a:b", "'", "%", "é", "😀", "\n", "constructor", "__proto__"];
/** The longest texts drawn for `maxLength`, and reused: a command that appends would double its text at each call. */
const MAX_TEXT = { bound: 2048, reused: 256 };
/** For each string format, candidate texts that are made from a number and a time. */
const FORMATS: Readonly<Record<string, (n: number, time: () => number) => string[]>> = {
  email: (n) => [`u${n}@example.com`],
  uri: (n) => [`https://example.com/${n}`],
  hostname: (n) => [`h${n}.example.com`],
  uuid: (n) => [`00000000-0000-4000-8000-${String(n).padStart(12, "0")}`],
  ipv4: (n) => [`192.0.2.${n % 256}`],
  ipv6: (n) => [`2001:db8::${n}`],
  duration: (n) => [`PT${n}S`],
  json_string: (n) => [`{"n":${n}}`],
  "date-time": (n, time) => spellingsOf(time(), n % 3 === 2),
  date: (_, time) => [isoOf(time()).slice(0, 10)],
  time: (_, time) => [isoOf(time()).slice(11, 19)],
};

/** Draws a value for a JSON Schema. Throws if the schema has no finite value, or cannot be read. */
export function drawValue(root: JsonSchema, context: DrawContext, whole: Part): unknown {
  const { enter, random } = context;
  let count = 0;

  /** Draws one part of the value. `key` is the name of the nearest property. */
  function draw(given: JsonSchema | boolean, key: string, depth: number, outer?: Part): unknown {
    if (depth > MAX_DEPTH) throw new RangeError("the schema is nested too deeply");
    const isFull = ++count > MAX_VALUES || depth > MAX_FREE_DEPTH;
    const [schema, part] = chooseOptions(flatten(given, root), isFull, outer);
    if (schema.enum !== undefined) {
      const value = random.pick(schema.enum);
      return constant(value, schema.enum.length > 1 ? enter(part, ` = ${String(value)}`) : part);
    }
    if ("const" in schema) return constant(schema.const, part);
    if (schema.examples?.length && random.oneIn(2)) return random.pick(schema.examples);
    const { type = schema.required?.length ? "object" : ANY_TYPES } = schema;
    const chosen = typeof type === "string" ? type : random.pick(type);
    const typed = typeof type === "string" ? part : enter(type === ANY_TYPES ? undefined : part, ` (${chosen})`);
    const parent = depth < MAX_TRACKED_DEPTH ? typed : undefined;
    const items = () => drawItems(schema, key, depth + 1, isFull, parent);
    switch (chosen) {
      case "null":
        return constant(null, typed);
      case "boolean":
        return random.below(2) === 1;
      case "integer":
        return drawNumber(schema, key, true, context);
      case "number":
        return drawNumber(schema, key, false, context);
      case "bigint":
        return BigInt(drawNumber(schema, key, true, context));
      case "date":
        return drawDate(schema, context);
      case "string":
        return drawText(schema, key, context, typed);
      case "bytes":
        return Uint8Array.from({ length: sizeOf(random, schema.minLength, schema.maxLength, isFull) }, () =>
          random.below(256),
        );
      case "array":
        return schema.uniqueItems === true ? [...new Set(items())] : items();
      case "set":
        return new Set(items());
      case "map":
        return new Map(items() as [unknown, unknown][]);
      case "object":
        return drawObject(schema, depth + 1, isFull, parent);
      default:
        return constant(undefined, typed);
    }
  }

  function chooseOptions(schema: FlatSchema, isFull: boolean, part: Part): [FlatSchema, Part] {
    const [union, ...unions] = schema.unions;
    if (union === undefined) return [schema, part];
    const finite = isFull ? union.filter((option) => !hasReference(option)) : [];
    const picked = random.pick(finite.length > 0 ? finite : union);
    const option = flatten(picked, root);
    // An option that allows anything is only a hint for drawing.
    const isTracked = part !== undefined && Object.keys(picked).length > 0;
    const inner = isTracked ? enter(part, ` (${labelOf(option, union.indexOf(picked))})`) : undefined;
    return chooseOptions(merge({ ...schema, unions }, option), isFull, inner);
  }

  function drawItems(schema: FlatSchema, key: string, depth: number, isFull: boolean, part: Part): unknown[] {
    const { prefixItems = [], items = prefixItems.length === 0, minItems, maxItems } = schema;
    const length = sizeOf(random, minItems, items === false ? prefixItems.length : maxItems, isFull);
    return Array.from({ length }, (_, at) =>
      draw(prefixItems[at] ?? items, key, depth, enter(part, prefixItems[at] ? `[${at}]` : "[]")),
    );
  }

  function drawObject(schema: FlatSchema, depth: number, isFull: boolean, part: Part): object {
    const { additionalProperties = false, properties = {}, propertyNames = true, required = [] } = schema;
    const fields: Record<string, unknown> = {};
    for (const key in properties)
      if (required.includes(key) || (!isFull && random.below(2) === 1))
        fields[key] = draw(properties[key] as JsonSchema, key, depth, enter(part, `.${key}`));
    for (const key of required) if (!Object.hasOwn(fields, key)) fields[key] = draw(additionalProperties, key, depth);
    const [pattern] = schema.patternProperties ? Object.keys(schema.patternProperties) : [];
    const values = pattern === undefined ? additionalProperties : (schema.patternProperties?.[pattern] ?? true);
    if (values === false) return fields;
    const known = Object.keys(fields).length;
    // An object that merely tolerates further keys is no record.
    if (known > 0 && Object.keys(values).length === 0) return fields;
    const names = { type: "string", ...(pattern === undefined ? Object(propertyNames) : { pattern }) };
    const length = Math.max(0, sizeOf(random, schema.minProperties, schema.maxProperties, isFull) - known);
    const entries = Array.from({ length }, () => [
      draw(names, "", depth),
      draw(values, "value", depth, enter(part, "[]")),
    ]);
    return { ...Object.fromEntries(entries), ...fields };
  }

  return draw(root, "", 0, whole);
}

function sizeOf(random: RecordedRandom, min = 0, max = Number.POSITIVE_INFINITY, isFull = false): number {
  const extra = isFull ? 0 : random.pickFor("[]", EXTRA_ITEMS, 4);
  if (extra === "bound") return max <= MAX_VALUES ? max : min + random.below(12);
  return Math.min(min + extra, max);
}

function constant(value: unknown, part: Part): unknown {
  if (part !== undefined) part.isConstant = true;
  return value;
}

/** Names an alternative of a union in a warning, such as "alternative 2, kind = daily". */
function labelOf({ properties = {} }: FlatSchema, position: number): string {
  const [key, tag] = Object.entries(properties).find(([, field]) => field.const ?? field.enum?.length === 1) ?? [];
  return `alternative ${position + 1}${tag ? `, ${key} = ${String(tag.const ?? tag.enum)}` : ""}`;
}

function hasReference(part: unknown): boolean {
  return typeof part === "object" && part !== null && ("$ref" in part || Object.values(part).some(hasReference));
}

function drawTime({ now, random }: DrawContext): number {
  const step = random.pick(TIME_STEPS);
  return now() + (step === "far" ? random.pick(FAR_TIME_STEPS) : step) * random.below(10);
}

function isoOf(time: number): string {
  return new Date(time).toISOString();
}

function spellingsOf(time: number, prefersOffset: boolean): string[] {
  const iso = isoOf(time);
  const withOffset = prefersOffset ? [isoOf(time + 2 * HOUR).replace("Z", "+02:00")] : [];
  return [...withOffset, iso, `${iso.slice(0, 19)}Z`, iso.slice(0, 19), iso.slice(0, 16)];
}

function drawDate({ maximum = Infinity, minimum = -Infinity }: FlatSchema, context: DrawContext): Date {
  const time = drawTime(context);
  const offset = Math.abs(time - context.now());
  return new Date(time < minimum ? minimum + offset : time > maximum ? maximum - offset : time);
}

function drawNumber(schema: FlatSchema, key: string, isWhole: boolean, context: DrawContext): number {
  const { random } = context;
  const { exclusiveMinimum = -Infinity, exclusiveMaximum = Infinity, multipleOf } = schema;
  const { minimum = exclusiveMinimum, maximum = exclusiveMaximum } = schema;
  const isAllowed = (value: number) =>
    value >= minimum && value <= maximum && value > exclusiveMinimum && value < exclusiveMaximum;
  // Libraries give every integer the bounds of a safe one.
  const [hasLow, hasHigh] = [minimum > Number.MIN_SAFE_INTEGER, maximum < Number.MAX_SAFE_INTEGER];
  const from = hasLow ? minimum : Math.min(0, maximum) - OPEN_END;
  const to = hasHigh ? maximum : Math.max(0, minimum) + OPEN_END;
  // The value is a whole number of units.
  const narrow = Math.min(1, 10 ** Math.floor(Math.log10((to - from || 1) / 4)));
  const unit = multipleOf ?? (isWhole ? 1 : narrow * random.pick(FRACTIONS));
  const inUnits = (units: number) =>
    (Number.isInteger(unit) ? units * unit : Number((units * unit).toPrecision(15))) + 0;
  let [low, high] = [Math.ceil(from / unit), Math.floor(to / unit)];
  if (!isAllowed(inUnits(low))) low++;
  if (!isAllowed(inUnits(high))) high--;
  const origin = Math.max(low, Math.min(0, high));
  const span = origin === high ? "below" : random.pickFor(key, SPANS, 1);
  let units = origin;
  if (span === "bound") units = random.pick([low, high, Math.min(low + 1, high), Math.max(low, high - 1)]);
  else if (span === "below") units -= random.below(Math.min(origin - low + 1, hasLow ? Infinity : 10));
  else units += random.below(Math.min(high - origin + 1, span !== "whole" ? span : hasHigh ? Infinity : 30));

  const isTime = TIME_KEY.test(key) && !hasHigh && random.below(2) === 1;
  // Without the limit, a command that returns a sum would double it at each call.
  const fits = (value: number) =>
    isAllowed(value) && Number.isInteger(value / unit) && (isId || (value >= from && value <= to));
  const isId = isIdKey(key);
  const isLinked = isId || key === "";
  const isReused = drawsReuse(random, isLinked ? 3 : 1, isLinked) && (isId || high - low > 20);
  return context.reuse(isTime ? drawTime(context) : inUnits(units), key, isReused ? fits : undefined);
}

/**
 * Draws whether to reuse an earlier value.
 * @param quarters the chance of reusing an earlier value
 * @param isLearned whether a small world always asks for one. It then finds out itself whether new values work better
 */
function drawsReuse(random: RecordedRandom, quarters: number, isLearned: boolean): boolean {
  return random.suggest(4, isLearned && random.world !== undefined ? 3 : undefined) >= 4 - quarters;
}

function drawText(schema: FlatSchema, key: string, context: DrawContext, part: Part): string {
  const { random } = context;
  const { format = "", minLength = 0, maxLength = Number.POSITIVE_INFINITY, patterns } = schema;
  const fits = (text: string) =>
    text.length >= minLength && text.length <= maxLength && patterns.every((pattern) => matches(pattern, text));
  const kind = random.pickFor(key, TEXT_KINDS, 1);
  const words = kind === "usual" ? WORDS : kind === "similar" ? SIMILAR_WORDS : ODD_WORDS;
  const usual = kind === "usual" ? random.source.below(random.world?.size ?? USUAL_WORDS) : undefined;
  const n = random.suggest(kind === "new" ? 1000 : words.length, usual);
  const length = maxLength <= MAX_TEXT.bound ? Math.max(0, maxLength - (n % 2)) : n * 8;
  const word = kind === "new" ? `k${n}` : kind === "long" ? "x".repeat(length) : (words[n] as string);
  const padded = word.padEnd(minLength, "x");
  const fitted = padded.length > maxLength ? [...padded].slice(0, maxLength).join("") : padded;
  const formatted = FORMATS[format]?.(n, () => drawTime(context));
  const texts = formatted?.map((text) => (kind === "similar" ? text.toUpperCase() : text)) ?? [fitted];
  // Of several patterns, each may describe a part of the text, or the whole.
  const matching = () => {
    const repeats = kind === "long" ? 64 : 4 + minLength;
    const parts = patterns.map((each) =>
      kind === "usual" ? usualMatch(each, n, repeats) : drawMatch(each, random, repeats),
    );
    const filled = parts.map((each, at) => (patterns[at]?.endsWith("$") ? each : each + word));
    return [...filled, filled.join(""), ...parts].find(fits) ?? parts.join("");
  };
  const fresh = texts.find(fits) ?? (patterns.length > 0 ? matching() : fitted);
  const isReused = drawsReuse(random, isIdKey(key) || key === "" ? 3 : 2, true);
  const drawn = context.reuse(
    fresh,
    key,
    isReused ? (text) => text.length <= MAX_TEXT.reused && fits(text) : undefined,
  );
  // Handlers often treat a blank text as a missing one, so its success says nothing about the field.
  if (drawn.trim() !== "") context.enter(part, " (not blank)");
  return drawn;
}
