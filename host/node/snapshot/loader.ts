/**
 * Loads the state of a stored snapshot into the state machine. If the machine supports that, it is read in pieces, so
 * that a large state is never in memory as a whole and other work can continue.
 */

import type { TimeSlicer } from "../../base/time-slicer.js";
import { MemberRole } from "../../core/abi.js";
import { rolesIn } from "../../core/configuration.js";
import { withDescriptor } from "../../storage/fs/descriptors.js";
import { type KeptSnapshot, splitImage } from "../../storage/snapshot/image.js";
import type { SnapshotInfo, SnapshotStore } from "../../storage/snapshot/store.js";
import type { MakesRoom, RestoresInPieces, SnapshotSink, StateMachine } from "../../traits/machine.js";
import { StorageError } from "../../traits/storage.js";
import type { NodeId } from "../../traits/transport.js";
import { SnapshotError, StoppedError } from "../errors.js";
import type { PromiseMonitor } from "../monitors/promise-monitor.js";
import { EVENT_LOOP, type Runtime } from "../runtime.js";

/**
 * The bytes read at a time, and the bytes that the machine gets in one step. Steps start smaller and grow, because the
 * code of a new process is not compiled yet.
 */
const PIECE_BYTES = 128 << 10;
const STEP_BYTES = 8 << 10;
const FIRST_BYTES = 512;
const NO_BYTES = new Uint8Array(0);

export interface PreparedSnapshot extends KeptSnapshot {
  /** Replaces the machine's state with this one. */
  readonly adopt: () => void;
}

export class StatePreparation {
  constructor(
    private readonly store: SnapshotStore,
    private readonly machine: StateMachine<unknown>,
    private readonly slicer: TimeSlicer,
    /** This node's id. */
    private readonly id: NodeId,
    private readonly promises: PromiseMonitor,
    /** False once the node has stopped. */
    private readonly isWanted = () => true,
    private readonly timers: Pick<Runtime, "after"> = EVENT_LOOP,
  ) {}

  /**
   * Reads all of a snapshot without loading it.
   * @throws {StorageError} if it is damaged
   */
  async check(info: SnapshotInfo): Promise<KeptSnapshot> {
    const piece = new Uint8Array(Math.min(PIECE_BYTES, info.bytes));
    const configuration = splitImage(await this.#read(info, 0, piece))?.configuration.slice();
    if (configuration === undefined) throw noConfiguration(info.index);
    for (let at = PIECE_BYTES; at < info.bytes; at += PIECE_BYTES) {
      if (!this.slicer.hasTime()) await this.slicer.next();
      await this.#read(info, at, piece);
    }
    return { ...info, configuration };
  }

  /** @throws {StorageError} if the snapshot is damaged, and whatever the machine throws; the machine's state is
   * unchanged then */
  async prepare(index: number, known?: SnapshotInfo): Promise<PreparedSnapshot> {
    const info = known ?? (await this.store.info?.(index));
    const { machine } = this;
    if (info === undefined || !restoresInPieces(machine)) return this.#whole(index);
    const piece = new Uint8Array(Math.min(PIECE_BYTES, info.bytes));
    const first = await this.#read(info, 0, piece);
    const parts = splitImage(first);
    if (parts === undefined) throw noConfiguration(index);
    const configuration = parts.configuration.slice();
    if (configuration.length === info.bytes) {
      return { ...info, configuration, adopt: () => this.#restoreEmpty(configuration) };
    }
    const sink = this.#sinkOf(machine);
    await this.#feed(sink, info, parts.machine, piece);
    return { ...info, configuration, adopt: () => sink.end() };
  }

  async #whole(index: number): Promise<PreparedSnapshot> {
    const { bytes, image, term } = await this.store.load(index);
    const parts = splitImage(image);
    if (parts === undefined) throw noConfiguration(index);
    const configuration = parts.configuration.slice();
    const adopt = () => {
      if (parts.machine.length === 0) this.#restoreEmpty(configuration);
      else if (isRestorable(this.machine)) this.#restore(parts.machine);
      else throw new SnapshotError(`there is a snapshot of index ${index}, and the state machine cannot be restored`);
    };
    return { index, term, bytes, configuration, adopt };
  }

  #restore(state: Uint8Array): void {
    const { machine } = this;
    if (machine.restore !== undefined) this.promises.returned("restore", machine.restore(state));
    else if (restoresInPieces(machine)) {
      const sink = this.#sinkOf(machine);
      sink.write(state);
      sink.end();
    }
  }

  #sinkOf(machine: RestoresInPieces): SnapshotSink {
    const sink = machine.restoring();
    return {
      write: (piece) => this.promises.returned("restoring().write", sink.write(piece)),
      end: () => this.promises.returned("restoring().end", sink.end()),
      ready: () => sink.ready?.(),
      get isSatisfied() {
        return sink.isSatisfied === true;
      },
    };
  }

  /** Loads a snapshot that has only a configuration: that of a witness, or of a machine whose state has no bytes. */
  #restoreEmpty(configuration: Uint8Array): void {
    const { buffer, byteLength, byteOffset } = configuration;
    const roles = rolesIn(new DataView(buffer, byteOffset, byteLength), 0, this.id);
    if ((roles & MemberRole.WITNESS) !== 0 || !isRestorable(this.machine)) return;
    try {
      this.#restore(NO_BYTES);
    } catch (error) {
      // A node that is not a member yet may become a witness. Its machine is never used, and need not know such a state.
      if (roles !== 0) throw error;
    }
  }

  async #feed(sink: SnapshotSink, info: SnapshotInfo, first: Uint8Array, piece: Uint8Array): Promise<void> {
    let size = FIRST_BYTES;
    await this.slicer.next();
    for (let at = 0; at < info.bytes && sink.isSatisfied !== true; at += PIECE_BYTES) {
      const bytes = at === 0 ? first : await this.#read(info, at, piece);
      for (let from = 0; from < bytes.length; ) {
        if (!this.slicer.hasTime()) await this.slicer.next();
        sink.write(bytes.subarray(from, from + size));
        from += size;
        size = Math.min(size + FIRST_BYTES, STEP_BYTES);
      }
      const ready = sink.ready?.();
      if (ready !== undefined) await ready;
    }
  }

  /** Reads the bytes from `at` on into `piece`. */
  async #read({ index }: SnapshotInfo, at: number, piece: Uint8Array): Promise<Uint8Array> {
    await this.store.prefetch?.(index, at, piece.length);
    if (!this.isWanted()) throw new StoppedError();
    return piece.subarray(0, await withDescriptor(this.timers, () => this.store.read(index, at, piece)));
  }
}

/** Whether a machine can load the state of a snapshot. */
export function isRestorable(machine: StateMachine<unknown>): boolean {
  return machine.restore !== undefined || restoresInPieces(machine);
}

/** Whether a machine would rather give up its state than hold it beside that of a snapshot. */
export function needsRoom(
  machine: StateMachine<unknown> & Partial<MakesRoom>,
): machine is StateMachine<unknown> & MakesRoom {
  return machine.isLarge === true && machine.vacate !== undefined && restoresInPieces(machine);
}

function restoresInPieces(machine: object): machine is RestoresInPieces {
  return "restoring" in machine && typeof machine.restoring === "function";
}

function noConfiguration(index: number): StorageError {
  return new StorageError(`the snapshot of index ${index} does not begin with a configuration`);
}
