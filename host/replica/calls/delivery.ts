/**
 * Charges the results of remote calls to a memory budget, from before they are made until they are sent.
 *
 * A result has a size only once its handler has run. So a call first waits for room for the recent results of its name.
 */

import type { MemoryBudget, Transfer } from "../../base/memory-budget.js";
import { OverloadedError } from "./limits.js";

/** The largest result that is not charged to the budget: the limit on pending calls bounds those. */
export const FREE_BYTES = 4 << 10;
/** With each result, the expected size of results falls to this share, unless the result was larger. */
const DECAY = 0.9;

export const NO_ROOM_YET = "it waits for memory for its result";

/** The key of the option with a call's {@link Delivery}. The call then resolves with its encoded result. */
export const DELIVERY = Symbol("delivery");

export interface DeliveryOption {
  readonly [DELIVERY]?: Delivery | undefined;
}

/** The size to expect of the results of one command or query. */
export class SizeEstimate {
  bytes = 0;

  record(bytes: number): void {
    this.bytes = Math.max(bytes, Math.floor(DECAY * this.bytes));
  }
}

/** The memory charge for one result to a remote caller. Its owner calls {@link release}, however the call ends. */
export class Delivery {
  #transfer: Transfer | undefined;

  /**
   * @param encode gets plain data that may be part of the state, and must not keep it
   * @param isGone whether the caller has left. Its query then does not start
   */
  constructor(
    private readonly budget: Pick<MemoryBudget, "transfer">,
    private readonly encode: (result: unknown) => Uint8Array | string,
    readonly isGone: () => boolean = () => false,
  ) {}

  /**
   * Takes room for the result, at once or in the order of arrival.
   * @returns false if there is none, and no transfer in flight will make any
   */
  reserve({ bytes }: SizeEstimate): boolean | Promise<boolean> {
    return bytes <= FREE_BYTES || this.#open().acquire(bytes);
  }

  /** Encodes a result, and charges its size. Returns undefined if there is no room for it. */
  pack(result: unknown, estimate: SizeEstimate): Uint8Array | string | undefined {
    const encoded = this.encode(result);
    estimate.record(encoded.length);
    const isFree = encoded.length <= FREE_BYTES;
    if (!isFree && this.#open().resize(encoded.length)) return encoded;
    this.release();
    return isFree ? encoded : undefined;
  }

  release(): void {
    this.#transfer?.release();
  }

  #open(): Transfer {
    this.#transfer ??= this.budget.transfer();
    return this.#transfer;
  }
}

export function noRoomError(subject: string): OverloadedError {
  return new OverloadedError(
    `no memory is left for the result of ${subject}, because too many results are waiting to be sent: try again`,
  );
}
