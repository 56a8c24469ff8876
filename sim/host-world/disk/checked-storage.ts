/** A node's storage. Everything written to it is recorded, and compared with what is found later. */

import type { LogRepair } from "../../../host/traits/repair.js";
import type { HardState, Recovered, Storage, StorageEvents } from "../../../host/traits/storage.js";
import type { Process } from "../kernel/process.js";
import type { Finding, LogRecord } from "./log-record.js";
import type { Votes } from "./votes.js";

export interface StorageChecks {
  readonly record: LogRecord;
  readonly votes: Votes;
  readonly process: Process;
  /** Receives what was found when the log was opened; an exception prevents the node from starting. */
  readonly found: (finding: Finding) => void;
  /** Called when the record of the log continues from what was found on the disk. */
  readonly adopted?: () => void;
  /** Called when the node finds its disk too damaged to start. */
  readonly salvaged?: () => void;
  /** Whether the node has not started taking part yet. */
  readonly starts: () => boolean;
  /** Called with a description if the node's vote breaks a rule. */
  readonly voted: (detail: string) => void;
}

export class CheckedStorage implements Storage {
  readonly repair: LogRepair | undefined;

  constructor(
    private readonly inner: Storage,
    private readonly checks: StorageChecks,
  ) {
    const { repair } = inner;
    if (repair === undefined) return;
    const salvage: LogRepair["salvage"] = async () => {
      checks.salvaged?.();
      const locked = await repair.salvage();
      return {
        ...locked,
        replace: (base, entries) => {
          checks.record.isRepaired ||= checks.process.alive;
          return locked.replace(base, entries);
        },
      };
    };
    this.repair = Object.assign(Object.create(repair), { salvage });
  }

  get written(): number {
    return this.inner.written;
  }

  get durable(): number {
    return this.inner.durable;
  }

  async open(events: StorageEvents): Promise<Recovered> {
    const { adopted, found, process, record, votes } = this.checks;
    const recovered = await this.inner.open({
      durable: (sequence) => {
        if (process.alive) {
          record.durable(sequence);
          this.object(votes.durable(sequence));
        }
        events.durable(sequence);
      },
      failed: (error) => events.failed(error),
      progressed: () => events.progressed?.(),
      damaged: (error) => events.damaged?.(error),
    });
    try {
      found(record.checks(recovered));
    } catch (error) {
      await this.inner.close();
      throw error;
    }
    record.adopt(recovered);
    adopted?.();
    this.object(votes.found(recovered.hardState));
    return recovered;
  }

  writeHardState(state: HardState): void {
    this.inner.writeHardState(state);
    const { record, starts, votes } = this.checks;
    this.note(() => {
      record.setHardState(state.term, state.vote);
      this.object(votes.written(this.inner.written, state, starts()));
    });
  }

  truncate(from: number): void {
    this.inner.truncate(from);
    this.note(() => this.checks.record.truncate(from));
  }

  append(first: number, entries: Uint8Array): void {
    this.inner.append(first, entries);
    this.note(() => this.checks.record.append(first, entries));
  }

  read(index: number, count: number, into: Uint8Array): number {
    return this.inner.read(index, count, into);
  }

  compact(index: number): void {
    const before = this.inner.written;
    this.inner.compact(index);
    if (this.inner.written > before) this.note(() => this.checks.record.compact(index));
  }

  sync(): void {
    this.inner.sync();
  }

  close(): Promise<void> {
    return this.inner.close();
  }

  private note(write: () => void): void {
    if (this.checks.process.alive) write();
  }

  private object(violation: string | undefined): void {
    if (violation !== undefined) this.checks.voted(violation);
  }
}
