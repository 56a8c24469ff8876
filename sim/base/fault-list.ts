/**
 * Parses lists of faults from the command line: names separated by commas, each optionally with a factor that makes it
 * more or less frequent ("drop:10,crash"), and names of sets ("usual,drop:10"). The last mention of a fault counts. The
 * caller defines the faults and the sets.
 */

/** Largest factor: with more of one fault, hardly anything else would happen. */
export const MAX_FACTOR = 1000;

/** The faults of a run, each with the factor by which it differs from its usual frequency. */
export type FaultMix<Fault extends string> = ReadonlyMap<Fault, number>;

/** The names that a list may contain. */
export interface FaultWords<Fault extends string> {
  readonly faults: readonly Fault[];
  /** Sets by name, in order of preference for formatting a mix. */
  readonly sets: Readonly<Record<string, readonly Fault[]>>;
  /** The error message for an unknown fault, which lists those that exist. */
  readonly unknown: (name: string) => string;
  /** Faults without a factor, because they have no rate. */
  readonly rateless?: readonly Fault[];
}

/** A list of faults that cannot be parsed. */
export class FaultListError extends Error {
  override readonly name = "FaultListError";
}

/**
 * Parses a list; an empty one has no faults.
 * @throws {FaultListError} that names the mistake
 */
export function parseFaultList<Fault extends string>(list: string, words: FaultWords<Fault>): FaultMix<Fault> {
  const mix = new Map<Fault, number>();
  for (const item of list === "" ? [] : list.split(",").map((text) => text.trim())) {
    const set = Object.hasOwn(words.sets, item) ? words.sets[item] : undefined;
    if (set !== undefined) for (const fault of set) mix.set(fault, 1);
    else mix.set(...parseItem(item, words));
  }
  return mix;
}

function parseItem<Fault extends string>(item: string, words: FaultWords<Fault>): [Fault, number] {
  const { faults, rateless = [], sets } = words;
  const colon = item.indexOf(":");
  const name = colon < 0 ? item : item.slice(0, colon);
  const fault = faults.find((known) => known === name);
  if (fault === undefined) {
    if (Object.hasOwn(sets, name)) throw new FaultListError(`"${item}": a factor must follow the name of one fault`);
    throw new FaultListError(words.unknown(name));
  }
  if (colon < 0) return [fault, 1];
  const text = item.slice(colon + 1).trim();
  const factor = Number(text);
  if (text === "" || !(factor > 0 && factor <= MAX_FACTOR)) {
    throw new FaultListError(`"${item}": a factor must be a number above 0 and up to ${MAX_FACTOR}`);
  }
  if (factor !== 1 && rateless.includes(fault)) {
    throw new FaultListError(`"${item}": ${fault} takes no factor`);
  }
  return [fault, factor];
}

/** Formats a mix so that `parseFaultList` can read it. */
export function formatFaultList<Fault extends string>(mix: FaultMix<Fault>, { sets }: FaultWords<Fault>): string {
  const whole = Object.entries(sets).find(([, set]) => set.length === mix.size && set.every((fault) => mix.has(fault)));
  const named = [...mix].filter(([, factor]) => whole === undefined || factor !== 1);
  const items = named.map(([fault, factor]) => (factor === 1 ? fault : `${fault}:${factor}`));
  return [...(whole === undefined ? [] : [whole[0]]), ...items].join(",");
}
