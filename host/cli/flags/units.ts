/** Units in the values of flags, such as `5s` and `2GiB`. A flag's placeholder or name gives the unit of a bare number. */

import { type Argument, InvalidArgumentError, type Option } from "#included/commander";

/** The units of one quantity, in lower case, as multiples of the smallest. */
interface Quantity {
  readonly units: ReadonlyMap<string, number>;
  readonly hint: string;
}

const DURATION: Quantity = {
  units: new Map(Object.entries({ ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 })),
  hint: "The units are ms, s, m, h and d, as in 1.5s or 1h30m.",
};

const SIZE: Quantity = {
  units: new Map([
    ["b", 1],
    ...[..."kmgt"].flatMap((prefix, at): [string, number][] => [
      [`${prefix}b`, 1000 ** (at + 1)],
      [`${prefix}ib`, 1024 ** (at + 1)],
      // Kubernetes writes them so.
      [`${prefix}i`, 1024 ** (at + 1)],
    ]),
  ]),
  hint: "The units are B, KiB, MiB, GiB and TiB, or kB, MB, GB and TB for powers of 1000, as in 2GiB.",
};

/** The unit of a bare number, by the text of the flag. */
const BARE_UNITS: readonly (readonly [flag: RegExp, quantity: Quantity, unit: string])[] = [
  [/<ms>$/, DURATION, "ms"],
  [/<seconds>$|^--seconds </, DURATION, "s"],
  [/^--minutes </, DURATION, "min"],
  [/<bytes>$|-bytes </, SIZE, "B"],
  [/<MiB>$/, SIZE, "MiB"],
];

/**
 * The decimals to which a value is rounded once it is converted to its flag's unit. A second, for example, is no short
 * fraction of a minute.
 */
const MAX_DECIMALS = 6;

const TERM = /(\d{1,16}(?:\.\d{1,16})?) ?([a-z]+)/gi;
const TERMS = new RegExp(`^(?:${TERM.source})+$`, "i");

/** Lets a flag or an argument for a duration or a size take a unit. Its own parser then gets the bare number. Others stay as they are. */
export function acceptUnits(option: Option | Argument): void {
  const usage = "flags" in option ? option.flags : `<${option.name()}>`;
  const [, quantity, unit] = BARE_UNITS.find(([flag]) => flag.test(usage)) ?? [];
  const parse = option.parseArg?.bind(option);
  if (quantity === undefined || unit === undefined || parse === undefined) return;
  option.argParser((text: string, earlier: unknown) => {
    if (!TERMS.test(text)) return parse(text, earlier);
    const amount = amountOf(text, quantity) / amountOf(`1${unit}`, quantity);
    const bare = String(Number(amount.toFixed(MAX_DECIMALS)));
    try {
      return parse(bare, earlier);
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      throw new InvalidArgumentError(`That is ${bare} ${unit}. ${error.message}`);
    }
  });
}

/** The sum of a text's terms, in the smallest unit. */
function amountOf(text: string, { hint, units }: Quantity): number {
  let amount = 0;
  for (const [, number = "", unit = ""] of text.matchAll(TERM)) {
    const factor = units.get(unit.toLowerCase());
    if (factor === undefined) throw new InvalidArgumentError(hint);
    amount += Number(number) * factor;
  }
  // 1.1 * 1000 is not quite 1100.
  return Number(amount.toPrecision(15));
}
