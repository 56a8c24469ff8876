/**
 * The world outside the state, as the user's code sees it: clocks, randomness, the process, the time zone, the locale and the order of
 * SQLite's rows. A read is no failure. Members get values that lie far apart, so a read that matters shows as a disagreement.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import type { Pin } from "../../../host/machine/pin.js";
import { Random } from "../../base/random.js";
import { captureOrigin, captureTrace } from "./frames.js";

/** The parts of a member's environment that an operator can make the same on all members. */
export const SETTINGS = ["timeZone", "locale", "rowOrder"] as const;
export type Setting = (typeof SETTINGS)[number];
export type Aspect = Setting | "clock" | "random" | "process";

export interface Read {
  /** What the code has read, such as "Date.now()". */
  readonly source: string;
  readonly aspect: Aspect;
  /** The handler that has made the read, such as `command "push"`. */
  readonly caller: string;
  /** Identifies the place of the read in the code, without the cost of a trace. It may be empty. */
  readonly origin: string;
  trace: Error | undefined;
  /** The value that a clock, a source of randomness or the process gave. */
  value?: unknown;
}

/** Called during each read of a clock, of randomness or of the process, so it can take a stack trace. */
export type ReadListener = (read: Read) => void;

/** The clocks, randomness and settings that simulated code sees. Each method takes the name of the source it reads. */
export interface Environment {
  /** The clock and the randomness that all members share. Set for a command, `initial` and a migration. */
  readonly pin?: Pin | undefined;
  timeOfDay(source: string): number;
  monotonicTime(source: string): number;
  /** Reads a random source. `convert` makes its value from a number in [0, 1), and from further draws. */
  random<Value>(source: string, convert: (fraction: number, more: Random) => Value): Value;
  identity<Value>(source: string, convert: (member: number) => Value): Value;
  /** The member's value of a setting, such as its time zone; undefined if the real one applies. */
  setting(source: string, setting: Setting): string | undefined;
  /** Starts a virtual timer, and returns a function that cancels it. Without this method, timers are real. */
  after?(ms: number, task: () => void): () => void;
}

export interface Variation {
  readonly alike: readonly Setting[];
  /** Whether members differ in a read. Set only in the replays that look for the cause of a disagreement. */
  readonly varies?: (read: Read) => boolean;
}

/** One execution of the user's code. */
export interface Occasion {
  readonly member: number;
  readonly caller: string;
  readonly now: number;
  readonly seed: number;
  readonly pin?: Pin | undefined;
  readonly isTraced?: boolean;
  readonly onRead?: ReadListener | undefined;
}

interface Profile extends Record<Setting, string> {
  /** The error of the member's clock, in ms. */
  readonly skew: number;
  readonly tick: number;
  /** Moves a random number to an end of its range, so that a rare branch is taken at once. */
  bias(fraction: number): number;
}

const YEAR = 365.2425 * 864e5;
const TINY = 1e-9;
/**
 * The environments that members take in turn. Both zones have summer time; Danish sorts, and Turkish changes case,
 * unlike English even in ASCII.
 */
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
/** The ids of the members other than the first: one for each further profile of the environment. */
export const OTHER_MEMBERS: readonly number[] = Array.from({ length: PROFILE_COUNT - 1 }, (_, at) => at + 2);

/**
 * The id of a member that is like the first, but has another date and uptime in each call, because extreme clocks miss
 * a window of time, such as a sale or a warm-up. The id is far above those of a cluster.
 */
export const RANDOM_CLOCK = 20 * PROFILE_COUNT + 1;
const RANDOM_DATES = { from: Date.UTC(2026, 0), span: 8 * YEAR };

/** The time of day at which cluster runs and examples begin. */
export const EPOCH = Date.UTC(2030, 0, 1);
/** The ms by which the clocks of members with the same profile of the environment differ. */
const CLOCK_ERROR = 1009;
/** The reads of one call that are kept and biased. Later ones are not, so a loop that draws until content ends. */
const MAX_READS = 64;
/** The stack frames that identify a read: up to three of the simulator, the code that reads, and its caller. */
const ORIGIN_DEPTH = 5;

/** The environment of one call of a machine's code. */
export class CallEnvironment implements Environment {
  readonly reads: Read[] = [];
  #count = 0;

  constructor(
    private readonly variation: Variation,
    private readonly occasion: Occasion,
  ) {}

  get pin(): Pin | undefined {
    return this.occasion.pin;
  }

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

/** The environment of the code that runs synchronously now; null while `within` runs code with the real values. */
let synchronous: Environment | null | undefined;
const asynchronous = new AsyncLocalStorage<Environment | undefined>();

/** The environment of the running code; undefined for all code in the process that is not simulated. */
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

/** Runs code in an environment, even across `await`. That slows down all promises until {@link stopFollowingAwaits}. */
export function withinAsync<Result>(environment: Environment | undefined, code: () => Result): Result {
  return asynchronous.run(environment, () => within(environment, code));
}

export function stopFollowingAwaits(): void {
  asynchronous.disable();
}
