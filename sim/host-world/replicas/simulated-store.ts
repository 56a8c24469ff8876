/** A durable machine's store in a simulated process. Each call is real work, and none reaches the store after a crash. */

import {
  type Digest,
  type Durability,
  isPromise,
  type Machine,
  type StateStore,
  type Undo,
} from "../../../host/machine/machine.js";
import type { RealWork } from "./real-work.js";

export interface StoreContext {
  readonly realWork: RealWork;
  isAlive(): boolean;
  /** Marks a point at which the process may crash. */
  crashPoint(): void;
  restored(): void;
}

const NEVER = new Promise<never>(() => undefined);

export class SimulatedStore implements StateStore {
  readonly durability: Durability;
  readonly comparedState?: (resume: () => void, digest?: Digest) => AsyncGenerator<Uint8Array>;
  readonly hashRehearsed?: NonNullable<StateStore["hashRehearsed"]>;
  /** The result of the latest call of the store, which `close` waits for. */
  #last: unknown;
  /** Snapshots and digests that are being read. */
  readonly #streams = new Set<AsyncIterator<Uint8Array>>();
  #isClosed = false;

  constructor(
    private readonly inner: StateStore,
    durability: Durability,
    private readonly process: StoreContext,
  ) {
    const { crashPoint } = process;
    const comparedState = inner.comparedState?.bind(inner);
    if (comparedState !== undefined) this.comparedState = (resume, digest) => this.#read(comparedState(resume, digest));
    if (inner.hashRehearsed !== undefined) this.hashRehearsed = inner.hashRehearsed.bind(inner);
    this.durability = {
      appliedIndex: () => this.#call(() => durability.appliedIndex()),
      transaction: (index, apply, kind) =>
        this.#call(() =>
          durability.transaction(
            index,
            () => {
              const applying = apply();
              // The commands have run, and the transaction has not ended.
              return isPromise(applying) ? applying.then(crashPoint) : crashPoint();
            },
            kind,
          ),
        ),
      isFatal: (error) => durability.isFatal(error),
      isolation: this.#isolation(),
    };
  }

  #isolation(): Durability["isolation"] {
    const isolation = this.inner.durability?.isolation;
    return (
      isolation && {
        ...isolation,
        // The checks of `simulate` follow each command's commit.
        batch: (apply) => apply(),
        read: (query) => this.#call(() => isolation.read(query)),
      }
    );
  }

  get state(): unknown {
    return this.inner.state;
  }

  set state(state: unknown) {
    this.inner.state = state;
  }

  snapshot(resume: () => void): AsyncGenerator<Uint8Array> {
    return this.#read(this.inner.snapshot(resume));
  }

  async rehearse(migrate: (state: unknown) => unknown): Promise<Undo | undefined> {
    const undo = await this.#call(() => this.inner.rehearse?.(migrate));
    return undo && (() => this.#call(undo));
  }

  async reopen(machine: Machine): Promise<void> {
    await this.#call(() => this.inner.reopen?.(machine));
    Object.assign(this.durability, { isolation: this.#isolation() });
  }

  async *#read(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const pieces = stream[Symbol.asyncIterator]();
    this.#streams.add(pieces);
    try {
      for (
        let next = await this.#call(() => pieces.next());
        next.done !== true;
        next = await this.#call(() => pieces.next())
      ) {
        yield next.value;
      }
    } finally {
      await this.#call(async () => pieces.return?.());
      this.#streams.delete(pieces);
    }
  }

  /** Restores a snapshot. It is collected first, because it arrives in virtual time, which real work stops. */
  async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    const pieces: Uint8Array[] = [];
    let failure: { readonly error: unknown } | undefined;
    try {
      for await (const piece of snapshot) pieces.push(piece.slice());
    } catch (error) {
      failure = { error };
    }
    async function* replay() {
      yield* pieces;
      if (failure !== undefined) throw failure.error;
    }
    await this.#call(() => this.inner.restore(replay()));
    this.process.restored();
  }

  /** Closes the store. It is also called after a crash, to release the store's files. */
  close(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    this.#isClosed = true;
    const close = async () => {
      // A crash leaves them open, and a database may refuse to close while it has a cursor.
      await Promise.allSettled([...this.#streams].map(async (pieces) => pieces.return?.()));
      await this.inner.close?.();
    };
    return this.process.realWork.track(Promise.resolve(this.#last).then(close, close));
  }

  #call<Result>(call: () => Result): Result | Promise<never> {
    if (!this.process.isAlive()) return NEVER;
    const result = this.process.realWork.track(call());
    this.#last = result;
    return result;
  }
}
