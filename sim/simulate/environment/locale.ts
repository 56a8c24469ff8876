/** Gives a member's locale and time zone to every function that takes them and is called without. */

import { zoneOf } from "./dates.js";
import type { Patches, Substitute } from "./patches.js";

const INTL_CLASSES = [
  "Collator",
  "DisplayNames",
  "DurationFormat",
  "ListFormat",
  "NumberFormat",
  "PluralRules",
  "RelativeTimeFormat",
  "Segmenter",
];

export function patchLocale(patches: Patches): void {
  for (const name of INTL_CLASSES) patches.class(Intl, name, withLocale(`Intl.${name}`));
  patches.class(Intl, "DateTimeFormat", withLocaleAndZone("Intl.DateTimeFormat"));
  for (const name of ["toLocaleString", "toLocaleDateString", "toLocaleTimeString"])
    patches.method(Date.prototype, name, withLocaleAndZone(name));
  for (const name of ["toLocaleLowerCase", "toLocaleUpperCase"])
    patches.method(String.prototype, name, withLocale(name));
  for (const { prototype } of [Number, BigInt])
    patches.method(prototype, "toLocaleString", withLocale("toLocaleString"));
  const temporal = Reflect.get(globalThis, "Temporal") ?? {};
  for (const name of Object.getOwnPropertyNames(temporal)) {
    // Only an instant takes the zone of the process.
    const substitute = (name === "Instant" ? withLocaleAndZone : withLocale)(`Temporal.${name}'s toLocaleString`);
    patches.method(temporal[name].prototype ?? {}, "toLocaleString", substitute);
  }
  patches.method(String.prototype, "localeCompare", withLocale("localeCompare", 1));
}

/** A substitute that supplies the member's locale, at this `position` among the arguments, if the caller gives none. */
function withLocale(name: string, position = 0): Substitute {
  const source = `the locale in ${name}()`;
  return (environment, args, real) => {
    const given = args[position];
    if (given === undefined || given === "default" || (Array.isArray(given) && given.length === 0))
      args[position] = environment.setting(source, "locale");
    return real(...args);
  };
}

function withLocaleAndZone(name: string): Substitute {
  const localized = withLocale(name);
  return (environment, [locale, given], real, self) => {
    const options = given as Intl.DateTimeFormatOptions | undefined;
    const timeZone = options?.timeZone ?? zoneOf(environment, `${name}()`);
    return localized(environment, [locale, { ...options, timeZone }], real, self);
  };
}
