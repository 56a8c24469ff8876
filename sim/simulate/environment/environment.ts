/**
 * The world outside the state, as the user's code sees it: clocks, randomness, the process, the time zone, the locale and the order of
 * SQLite's rows. A read is no failure. Members get values that lie far apart, so a read that matters shows as a disagreement.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import { Random } from "../../base/random.js";
import { captureOrigin, captureTrace } from "./frames.js";

/** An operator can make these the same on all members. */
export const SETTINGS = ["timeZone", "locale", "rowOrder"] as const;
export type Setting = (typeof SETTINGS)[number];
export type Aspect = Setting | "clock" | "random" | "process";

export interface Read {
  /** Such as "Date.now()". */
  readonly source: string;
  readonly aspect: Aspect;
  /** Such as `command "push"`. */
  readonly caller: string;
  /** For a listener: tells places in the code apart, without a trace. */
  readonly origin: string;
  trace: Error | undefined;
  /** The value that a clock, a source of randomness or the process gave. */
  value?: unknown;
}

/** Runs during each read of a value, so it can take a trace. */
export type ReadListener = (read: Read) => void;

/** Each method takes the name of the source that is read. */
export interface Environment {
  timeOfDay(source: string): number;
  monotonicTime(source: string): number;
  /** @param convert makes the source's value of a number from [0, 1) and of further draws */
  random<Value>(source: string, convert: (fraction: number, more: Random) => Value): Value;
  identity<Value>(source: string, convert: (member: number) => Value): Value;
  /** Undefined for the real one. */
  setting(source: string, setting: Setting): string | undefined;
  /** Starts a virtual timer, and returns a function that cancels it. Without this method, timers are real. */
  after?(ms: number, task: () => void): () => void;
}

export interface Variation {
  readonly alike: readonly Setting[];
  /** In an experiment: whether members differ in this read. */
  readonly varies?: (read: Read) => boolean;
}

/** One execution of the user's code. */
export interface Occasion {
  readonly member: number;
  readonly caller: string;
  readonly now: number;
  readonly seed: number;
  readonly isTraced?: boolean;
  readonly onRead?: ReadListener | undefined;
}

interface Profile extends Record<Setting, string> {
  /** The error of the clock, and the time between two reads of it, in ms. */
  readonly skew: number;
  readonly tick: number;
  /** Moves a random number to an end of its range, so that a rare branch is taken at once. */
  bias(fraction: number): number;
}

const YEAR = 365.2425 * 864e5;
const TINY = 1e-9;
/** Members take these in turn. Both zones have summer time; Danish sorts, and Turkish changes case, unlike English even in ASCII. */
const PROFILES: readonly Profile[] = [
  { timeZone: "UTC", locale: "en-US", rowOrder: "usual", skew: 0, tick: 0.1, bias: (fraction) => fraction },
  {
    timeZone: "America/Los_Angeles",
    locale: "da-DK",
    rowOrder: "reversed",
    skew: -40.4 * YEAR,
    tick: 0.01,
    bias: (fraction) => 1 - TINY * (1 + fraction),
  },
  {
    timeZone: "Pacific/Chatham",
    locale: "tr-TR",
    rowOrder: "ascending ties",
    skew: 100.3 * YEAR,
    tick: 36e5,
    bias: (fraction) => TINY * fraction,
  },
];
export const PROFILE_COUNT = PROFILES.length;
/** One member for each profile but the first. */
export const OTHER_MEMBERS: readonly number[] = Array.from({ length: PROFILE_COUNT - 1 }, (_, at) => at + 2);

/**
 * Extreme clocks miss a window of time, such as a sale or a warm-up. This member is like the first, but has another date and uptime in each
 * call. Its id is far above those of a cluster.
 */
export const RANDOM_CLOCK = 20 * PROFILE_COUNT + 1;
const RANDOM_DATES = { from: Date.UTC(2026, 0), span: 8 * YEAR };

/** The time of day at which cluster runs and examples begin. */
export const EPOCH = Date.UTC(2030, 0, 1);
/** Separates the clocks of members with the same profile, in ms. */
const CLOCK_ERROR = 1009;
/** Later reads of a call are not kept. Nor are they biased, so a loop that draws until it likes a number ends. */
const MAX_READS = 64;
/** Up to three frames of the simulator, the code that reads, and its caller. */
const ORIGIN_DEPTH = 5;

/** The environment of one call of a machine's code. */
export class CallEnvironment implements Environment {
  readonly reads: Read[] = [];
  #count = 0;

  constructor(
    private readonly variation: Variation,
    private readonly occasion: Occasion,
  ) {}

  timeOfDay(source: string): number {
    const randomTime = (fraction: number) => RANDOM_DATES.from + fraction * RANDOM_DATES.span;
    return this.#read(source, "clock", (member) => Math.floor(this.#clock(member, randomTime)));
  }

  monotonicTime(source: string): number {
    return this.#read(source, "clock", (member) => this.#clock(member, (fraction) => YEAR ** fraction));
  }

  random<Value>(source: string, convert: (fraction: number, more: Random) => Value): Value {
    return this.#read(source, "random", (member) => {
      const random = new Random(this.occasion.seed + ((this.#count % 2 ** 15) * 64 + member) * 2 ** 32);
      return convert(this.#count > MAX_READS ? random.float() : profileOf(member).bias(random.float()), random);
    });
  }

  identity<Value>(source: string, convert: (member: number) => Value): Value {
    return this.#read(source, "process", (member) => convert(member === RANDOM_CLOCK ? 1 : member));
  }

  setting(source: string, setting: Setting): string | undefined {
    if (this.variation.alike.includes(setting)) return undefined;
    return profileOf(this.#memberFor(this.#note(source, setting)))[setting];
  }

  #clock(member: number, randomTime: (fraction: number) => number): number {
    const { now, seed } = this.occasion;
    const { skew, tick } = profileOf(member);
    if (member === RANDOM_CLOCK) return randomTime(new Random(seed + member * 2 ** 32).float()) + this.#count * tick;
    // A clock that was never set is also below the small times that a generator may draw.
    const start = skew < 0 && seed % 2 === 0 ? 1 : now + skew + member * CLOCK_ERROR;
    return start + this.#count * tick;
  }

  #read<Value>(source: string, aspect: Aspect, valueFor: (member: number) => Value): Value {
    const { onRead } = this.occasion;
    const read = this.#note(
      source,
      aspect,
      onRead && this.#count < MAX_READS ? captureOrigin(this.#read, ORIGIN_DEPTH) : "",
    );
    this.#count++;
    within(undefined, () => onRead?.(read));
    const value = valueFor(this.#memberFor(read));
    read.value = value;
    return value;
  }

  #note(source: string, aspect: Aspect, origin = ""): Read {
    const { caller, isTraced = false } = this.occasion;
    const isKept = this.reads.length < MAX_READS;
    const needsTrace = this.variation.varies !== undefined || (isTraced && isKept && !isSetting(aspect));
    const trace = needsTrace ? captureTrace() : undefined;
    const read = { source, aspect, caller, origin, trace };
    if (isKept) this.reads.push(read);
    return read;
  }

  #memberFor(read: Read): number {
    const { varies } = this.variation;
    return varies === undefined || within(undefined, () => varies(read)) ? this.occasion.member : 1;
  }
}

export function isSetting(aspect: string): aspect is Setting {
  return SETTINGS.some((setting) => setting === aspect);
}

function profileOf(member: number): Profile {
  return PROFILES[(member + PROFILE_COUNT - 1) % PROFILE_COUNT] as Profile;
}

/** Null while `within` runs code that gets the real values. */
let synchronous: Environment | null | undefined;
const asynchronous = new AsyncLocalStorage<Environment | undefined>();

/** Undefined for all code in the process that is not simulated. */
export function currentEnvironment(): Environment | undefined {
  return synchronous === null ? undefined : (synchronous ?? asynchronous.getStore());
}

/** Runs code in an environment, up to its first `await`. It needs `intercepted` of sources.ts. */
export function within<Result>(environment: Environment | undefined, code: () => Result): Result {
  const outer = synchronous;
  synchronous = environment ?? null;
  try {
    return code();
  } finally {
    synchronous = outer;
  }
}

/** The same across `await`. That slows down all promises of the process, until {@link stopFollowingAwaits}. */
export function withinAsync<Result>(environment: Environment | undefined, code: () => Result): Result {
  return asynchronous.run(environment, () => within(environment, code));
}

export function stopFollowingAwaits(): void {
  asynchronous.disable();
}
