/**
 * The one total for all memory that a server holds for its clients: request bodies, results that are being read, and responses that
 * are not sent yet. Each holder reserves its bytes first and releases them when it is done.
 *
 *     0                                          3/4         7/8        limit
 *     | large or lasting reservations ----------->|           |           |
 *     | large transfers ------------------------------------->|           |
 *     | small reservations and transfers -------------------------------->|
 *
 * A reservation that does not fit is refused. A transfer, which is a body or a response on its way, waits instead: the transfers in
 * flight take about a quarter of the total, and usually end within moments.
 */

export const DEFAULT_CLIENT_MEMORY_BYTES = 128 << 20;
/** A reservation up to this size is small. The top of the total is for small ones, so slow readers cannot lock others out. */
export const SMALL_BYTES = 64 << 10;
const LARGE_SHARE = 3 / 4;
const LARGE_TRANSFER_SHARE = 7 / 8;
/**
 * The share of the budget for transfers in flight. Small ones get a little more, so that they never queue behind large
 * ones.
 */
const IN_FLIGHT_SHARE = 1 / 4;
const SMALL_IN_FLIGHT_SHARE = 5 / 16;
/**
 * The largest share of the budget for which one transfer in flight counts, so that a huge response does not hold up all
 * others.
 */
const MAX_WEIGHT_SHARE = 1 / 8;

/** The default total in a process with so many bytes of memory. */
export function clientBytesFor(processBytes: number): number {
  return Math.floor(Math.min(256 << 20, Math.max(64 << 20, processBytes / 16)));
}

/** The state of a {@link Transfer}. */
interface Holding {
  bytes: number;
  isInFlight: boolean;
}

interface Waiter {
  readonly holding: Holding;
  readonly bytes: number;
  readonly resolve: (isGranted: boolean) => void;
}

export class MemoryBudget {
  #held = 0;
  /** The bytes for which all transfers in flight count, each up to `MAX_WEIGHT_SHARE`. */
  #inFlight = 0;
  readonly #smallWaiters = new Set<Waiter>();
  readonly #largeWaiters = new Set<Waiter>();
  #isServing = false;

  constructor(readonly limit = DEFAULT_CLIENT_MEMORY_BYTES) {}

  /** Bytes that are reserved. */
  get held(): number {
    return this.#held;
  }

  /** The number of transfers that wait for room. */
  get waiting(): number {
    return this.#smallWaiters.size + this.#largeWaiters.size;
  }

  /**
   * Reserves bytes if there is room. One reservation counts for at most half of the total: a larger result would otherwise be refused
   * for ever, and two of them never fit together.
   * @param isLasting the client decides how long it is held, so it counts as large
   */
  tryTake(bytes: number, isLasting = false): boolean {
    const charged = this.#charge(bytes);
    const limit = isLasting || bytes > SMALL_BYTES ? this.limit * LARGE_SHARE : this.limit;
    if (this.#held + charged > limit) return false;
    this.#held += charged;
    return true;
  }

  /** Releases one reservation, or the sum of several that is at most half of the total. */
  give(bytes: number): void {
    this.#held -= this.#charge(bytes);
    this.#serveSoon();
  }

  /** A transfer that holds nothing yet. */
  transfer(): Transfer {
    const holding: Holding = { bytes: 0, isInFlight: false };
    let waiter: Waiter | undefined;
    const cancel = () => {
      if (waiter === undefined || !this.#queueOf(waiter.bytes).delete(waiter)) return;
      waiter.resolve(false);
      this.#serveSoon();
    };
    return {
      acquire: (bytes) => {
        if (bytes <= holding.bytes) return true;
        const queue = this.#queueOf(bytes);
        const isGranted = queue.size === 0 ? this.#grant(holding, bytes) : undefined;
        return (
          isGranted ??
          new Promise((resolve) => {
            waiter = { holding, bytes, resolve };
            queue.add(waiter);
          })
        );
      },
      cancel,
      resize: (bytes) => {
        const fits = bytes <= holding.bytes || this.#fits(holding, bytes, transferShare(bytes));
        return fits && this.#set(holding, bytes, holding.isInFlight && bytes > 0);
      },
      linger: (bytes) => this.#fits(holding, bytes, LARGE_SHARE) && this.#set(holding, bytes, false),
      release: () => {
        cancel();
        this.#set(holding, 0, false);
      },
    };
  }

  /**
   * Grows a transfer to this size and puts it in flight, if there is room.
   * @returns undefined if it has to wait, and false if no transfer in flight could make room
   */
  #grant(holding: Holding, bytes: number): boolean | undefined {
    const others = this.#inFlight - (holding.isInFlight ? this.#weight(holding.bytes) : 0);
    const share = bytes > SMALL_BYTES ? IN_FLIGHT_SHARE : SMALL_IN_FLIGHT_SHARE;
    const fits = this.#fits(holding, bytes, transferShare(bytes));
    if (others > 0 && (!fits || others + this.#weight(bytes) > this.limit * share)) return undefined;
    return fits && this.#set(holding, bytes, true);
  }

  #fits(holding: Holding, bytes: number, share: number): boolean {
    return this.#held - this.#charge(holding.bytes) + this.#charge(bytes) <= this.limit * share;
  }

  #set(holding: Holding, bytes: number, isInFlight: boolean): true {
    this.#held += this.#charge(bytes) - this.#charge(holding.bytes);
    this.#inFlight += (isInFlight ? this.#weight(bytes) : 0) - (holding.isInFlight ? this.#weight(holding.bytes) : 0);
    holding.bytes = bytes;
    holding.isInFlight = isInFlight;
    this.#serveSoon();
    return true;
  }

  #queueOf(bytes: number): Set<Waiter> {
    return bytes > SMALL_BYTES ? this.#largeWaiters : this.#smallWaiters;
  }

  /**
   * Serves the waiting transfers in a microtask. At once would be too early: a reservation that grows first gives its
   * bytes back.
   */
  #serveSoon(): void {
    if (this.#isServing || this.waiting === 0) return;
    this.#isServing = true;
    void Promise.resolve().then(() => {
      for (const queue of [this.#smallWaiters, this.#largeWaiters]) {
        for (const waiter of queue) {
          const isGranted = this.#grant(waiter.holding, waiter.bytes);
          if (isGranted === undefined) break;
          queue.delete(waiter);
          waiter.resolve(isGranted);
        }
      }
      this.#isServing = false;
    });
  }

  #weight(bytes: number): number {
    return Math.min(bytes, Math.ceil(this.limit * MAX_WEIGHT_SHARE));
  }

  #charge(bytes: number): number {
    return Math.min(bytes, this.limit / 2);
  }
}

function transferShare(bytes: number): number {
  return bytes > SMALL_BYTES ? LARGE_TRANSFER_SHARE : 1;
}

/** The share of one request body or one response. A method that returns false changes nothing. */
export interface Transfer {
  /**
   * Grows the transfer to this size and puts it in flight, at once or in the order of arrival. False if reservations
   * that are not in flight leave no room.
   */
  acquire(bytes: number): boolean | Promise<boolean>;
  /** Ends the wait of {@link acquire} with false. */
  cancel(): void;
  /** Changes the size without waiting. */
  resize(bytes: number): boolean;
  /**
   * Turns the transfer into a lasting reservation of this size, because its client is slow and must not hold up the
   * transfers in flight.
   */
  linger(bytes: number): boolean;
  release(): void;
}

/** One holder's share of a budget, for a result that grows while it is made. */
export class Reservation {
  #bytes = 0;

  /** @param isLasting see {@link MemoryBudget.tryTake} */
  constructor(
    private readonly budget: MemoryBudget,
    private readonly isLasting = false,
  ) {}

  /**
   * Changes the size of the reservation.
   * @returns false if there is no room; then nothing is reserved any more
   */
  resize(bytes: number): boolean {
    this.release();
    if (!this.budget.tryTake(bytes, this.isLasting)) return false;
    this.#bytes = bytes;
    return true;
  }

  release(): void {
    this.budget.give(this.#bytes);
    this.#bytes = 0;
  }
}
