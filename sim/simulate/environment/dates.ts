/** `Date` with a member's clock and time zone. The zone is emulated, because `process.env.TZ` has no effect in a worker thread. */

import { currentEnvironment, type Environment } from "./environment.js";
import { captureOrigin } from "./frames.js";
import type { Patches } from "./patches.js";
import { RealDate } from "./real-time.js";
import { fromLocal, offsetAt } from "./time-zones.js";

const FIELDS = ["FullYear", "Month", "Date", "Day", "Hours", "Minutes", "Seconds"] as const;
/** Matches ISO dates without a time, which mean the same instant in all zones. */
const ISO_DAY = /^([+-]\d\d)?\d{4}(-\d\d){0,2}$/;
const WITH_ZONE = /(?<![a-z])(Z|UTC?|GMT|[ECMP][SD]T)\b|:\d\d(\.\d+)?\s*[+-]\d/i;
const MINUTE = 60_000;
/** Matches prom-client's `Summary` window, which gets the real clock: it would take minutes over a leap of years. */
const METRICS_WINDOW = /[\\/]lib[\\/]timeWindowQuantiles\.js:/;
const { parse } = RealDate;

export function patchDates(patches: Patches): void {
  patchLocalMethods(patches);
  patchTemporal(patches);
  patchFormats(patches);
  patches.method(Date, "now", now);
  patches.method(Date, "parse", (environment, [text]) => parseIn(environment, "Date.parse()", String(text)));
  patches.class(
    globalThis,
    "Date",
    (environment, args, real) => {
      const [first] = args;
      if (args.length === 0) return real(environment.timeOfDay("new Date()"));
      if (args.length === 1)
        return real(typeof first === "string" ? parseIn(environment, "new Date(text)", first) : first);
      const zone = zoneOf(environment, "new Date(year, month)");
      return zone === undefined ? real(...args) : real(fromLocal(zone, RealDate.UTC(...(args as [number, number]))));
    },
    (environment) => String(new RealDate(environment.timeOfDay("Date()"))),
  );
}

/** Without a date, a formatter reads the engine's clock, and not `Date`. */
function patchFormats(patches: Patches): void {
  const { prototype } = Intl.DateTimeFormat;
  const orNow = (date: unknown) =>
    date === undefined ? currentEnvironment()?.timeOfDay("Intl.DateTimeFormat's format()") : date;
  patches.method(prototype, "formatToParts", (_, [date], real) => real(orNow(date)));
  const getFormat = Object.getOwnPropertyDescriptor(prototype, "format")?.get;
  patches.define(prototype, "format", {
    get() {
      const format = getFormat?.call(this);
      return (date: unknown) => format(orNow(date));
    },
  });
}

/** The engine's own `Temporal` does not read the clock through `Date`, nor the time zone through `Intl`. */
function patchTemporal(patches: Patches): void {
  const { Instant, Now } = Reflect.get(globalThis, "Temporal") ?? {};
  if (Now === undefined) return;
  const source = "Temporal.Now";
  patches.method(Now, "instant", (environment) =>
    Instant.fromEpochMilliseconds(Math.floor(environment.timeOfDay(source))),
  );
  patches.method(Now, "timeZoneId", (environment, _, real) => zoneOf(environment, source) ?? real());
  const zoned = ([zone = Now.timeZoneId()]: unknown[]) => Now.instant().toZonedDateTimeISO(zone);
  patches.method(Now, "zonedDateTimeISO", (_, args) => zoned(args));
  for (const kind of ["Date", "Time", "DateTime"])
    patches.method(Now, `plain${kind}ISO`, (_, args) => zoned(args)[`toPlain${kind}`]());
}

function now(environment: Environment, _: unknown[], real: () => unknown): unknown {
  // The first caller is the proxy of `Date.now`.
  return METRICS_WINDOW.test(captureOrigin(now, 2)) ? real() : environment.timeOfDay("Date.now()");
}

export function zoneOf(environment: Environment, source: string): string | undefined {
  return environment.setting(`the time zone in ${source}`, "timeZone");
}

/** A date in a zone. The UTC fields of `local` are its local ones. */
interface Zoned {
  readonly date: Date;
  readonly zone: string;
  readonly offset: number;
  readonly local: Date;
}

function patchLocalMethods(patches: Patches): void {
  const patch = (method: string, emulate: (zoned: Zoned, args: unknown[]) => unknown) =>
    patches.method(RealDate.prototype, method, (environment, args, real, date) => {
      const time = date.getTime();
      const zone = Number.isNaN(time) ? undefined : zoneOf(environment, `${method}()`);
      if (zone === undefined) return real(...args);
      const offset = offsetAt(zone, time);
      return emulate({ date, zone, offset, local: new RealDate(time + offset) }, args);
    });
  for (const field of FIELDS) {
    patch(`get${field}`, ({ local }) => local[`getUTC${field}`]());
    if (field === "Day") continue;
    patch(`set${field}`, ({ date, local, zone }, args) =>
      date.setTime(fromLocal(zone, local[`setUTC${field}`](...(args as [number])))),
    );
  }
  patch("getTimezoneOffset", ({ offset }) => 0 - offset / MINUTE);
  patch("toDateString", dayText);
  patch("toTimeString", timeText);
  patch("toString", (zoned) => `${dayText(zoned)} ${timeText(zoned)}`);
}

function dayText({ local }: Zoned): string {
  const [weekday, day, month, year] = local.toUTCString().split(/,? /);
  return `${weekday} ${month} ${day} ${year}`;
}

function timeText({ local, offset, zone }: Zoned): string {
  const clockOf = (date: Date) => date.toUTCString().split(" ")[4] ?? "";
  const [hours, minutes] = clockOf(new RealDate(Math.abs(offset))).split(":");
  return `${clockOf(local)} GMT${offset < 0 ? "-" : "+"}${hours}${minutes} (${zone})`;
}

function parseIn(environment: Environment, source: string, text: string): number {
  const time = parse(text);
  if (Number.isNaN(time) || ISO_DAY.test(text) || WITH_ZONE.test(text)) return time;
  const zone = zoneOf(environment, source);
  return zone === undefined ? time : fromLocal(zone, parse(/\dT\d/i.test(text) ? `${text}Z` : `${text} UTC`));
}
