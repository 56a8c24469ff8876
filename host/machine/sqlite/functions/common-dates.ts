/**
 * Computes the commonest calls of SQLite's date functions, because asking SQLite on a second connection takes ten times
 * as long. Indexes store these results, so each must be exactly SQLite's own.
 */

/** A day that every year has. SQLite may move any other into the next month. */
const DAY = String.raw`(?:(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])|(?:0[13-9]|1[0-2])-(?:29|30)|(?:0[13578]|1[02])-31)`;
const TIME = String.raw`[ T](?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d{1,3})?Z?`;
const COMMON_TEXT = new RegExp(String.raw`^[1-9]\d{3}-${DAY}(?:${TIME})?$`);
const COMMON_FORMAT = /^(?:%[YmdHMS]|[ -$&-~])+$/;
const DATE_LENGTH = 10;
/** The end of the year 9999, in seconds since 1970. */
const MAX_SECOND = 253_402_300_799n;
const TWO_DIGITS = Array.from({ length: 60 }, (_, number) => String(number).padStart(2, "0"));

type Span = readonly [start: number, end: number];
/** The position of each field in "YYYY-MM-DD HH:MM:SS". */
const FIELDS: Readonly<Record<string, Span>> = {
  "%Y": [0, 4],
  "%m": [5, 7],
  "%d": [8, 10],
  "%H": [11, 13],
  "%M": [14, 16],
  "%S": [17, 19],
};

let lastFormat = "";
/** The fields and the literal texts of `lastFormat`; undefined if it is no common one. */
let lastParts: (Span | string)[] | undefined;

/** The result that SQLite would give; undefined for an uncommon call. */
export function computeCommon(name: string, args: readonly unknown[]): string | bigint | undefined {
  const text = timeIn(args, name === "strftime" ? 1 : 0);
  if (text === undefined) return undefined;
  if (name === "date") return text.slice(0, 10);
  if (name === "time") return text.slice(11, 19);
  if (name === "datetime") return `${text.slice(0, 10)} ${text.slice(11, 19)}`;
  if (name === "unixepoch") return BigInt(secondsOf(text));
  if (name !== "strftime") return undefined;
  return args[0] === "%s" ? String(secondsOf(text)) : format(args[0], text);
}

/** The time that the arguments from `first` on stand for, laid out like {@link FIELDS}. */
function timeIn(args: readonly unknown[], first: number): string | undefined {
  const value = args[first];
  if (args.length === first + 1 && typeof value === "string" && COMMON_TEXT.test(value))
    return value.length === DATE_LENGTH ? `${value} 00:00:00` : value;
  const isSeconds = args.length === first + 2 && args[first + 1] === "unixepoch" && typeof value === "bigint";
  if (!isSeconds || value < 0n || value > MAX_SECOND) return undefined;
  const date = new Date(Number(value) * 1000);
  const day = `${date.getUTCFullYear()}-${TWO_DIGITS[date.getUTCMonth() + 1]}-${TWO_DIGITS[date.getUTCDate()]}`;
  return `${day} ${TWO_DIGITS[date.getUTCHours()]}:${TWO_DIGITS[date.getUTCMinutes()]}:${TWO_DIGITS[date.getUTCSeconds()]}`;
}

function secondsOf(text: string): number {
  const two = (at: number) => 10 * (text.charCodeAt(at) - 48) + text.charCodeAt(at + 1) - 48;
  return Date.UTC(100 * two(0) + two(2), two(5) - 1, two(8), two(11), two(14), two(17)) / 1000;
}

function format(pattern: unknown, text: string): string | undefined {
  if (typeof pattern !== "string") return undefined;
  if (pattern !== lastFormat) {
    lastFormat = pattern;
    lastParts = COMMON_FORMAT.test(pattern)
      ? pattern.match(/%.|[^%]+/g)?.map((part) => spanOf(part) ?? part)
      : undefined;
  }
  return lastParts?.reduce<string>(
    (result, part) => result + (typeof part === "string" ? part : text.slice(...part)),
    "",
  );
}

function spanOf(part: string): Span | undefined {
  return part.startsWith("%") ? FIELDS[part] : undefined;
}
