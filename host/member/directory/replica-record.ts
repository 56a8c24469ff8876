/**
 * The facts that a replica keeps beside its log, in `replica.json`: whose directory it is, the cluster's identity, and the storage ids that it
 * knows (roster.ts). Format 1: JSON, with a checksum of its `facts`.
 */

import { portableCrc32c } from "../../base/portable-crc32c.js";
import type { IdentityStore } from "../../node/monitors/identity-monitor.js";
import { type OwnerNote, StorageError } from "../../traits/storage.js";
import type { NodeId } from "../../traits/transport.js";

export const RECORD_FILE = "replica.json";
const FORMAT = 1;

export interface Facts {
  readonly machine: string;
  readonly id: NodeId;
  /** In decimal; "0" until it is known. */
  readonly identity: string;
  /** By member id. */
  readonly storages: Readonly<Record<NodeId, number>>;
  /** The log has had a durable entry. */
  readonly hasLog: boolean;
  readonly hasLeft: boolean;
  /** The address that was chosen for a member that joined without one. */
  readonly address?: string;
}

export class ReplicaRecord implements IdentityStore {
  /** The file exists and cannot be read. Its facts are learned again from the other members. */
  readonly isDamaged: boolean;
  /** The file was written, or may have been, when the directory had a log. Only the address is stored before that. */
  readonly hasRun: boolean;
  readonly #file: OwnerNote | undefined;
  #facts: Facts;
  #identity: bigint;
  #writing: Promise<void> = Promise.resolve();

  /**
   * @param file undefined for a replica in memory
   * @throws {StorageError} if it is the record of another machine or member
   */
  constructor(file: OwnerNote | undefined, machine: string, id: NodeId) {
    const text = file?.read();
    const found = text === undefined ? undefined : parse(text);
    if (found !== undefined && (found.machine !== machine || found.id !== id)) {
      throw new StorageError(
        `the data directory belongs to member ${found.id} of machine "${found.machine}", and this is member ${id} of machine "${machine}": ` +
          "give each replica a directory of its own",
      );
    }
    this.isDamaged = text !== undefined && found === undefined;
    this.hasRun = this.isDamaged || found?.hasLog === true || Object.keys(found?.storages ?? {}).length > 0;
    this.#file = file;
    this.#facts = found ?? { machine, id, identity: "0", storages: {}, hasLog: false, hasLeft: false };
    this.#identity = BigInt(this.#facts.identity);
  }

  /** They may not be durable yet; see {@link durable}. */
  get facts(): Facts {
    return this.#facts;
  }

  get identity(): bigint {
    return this.#identity;
  }

  async keepIdentity(identity: bigint): Promise<void> {
    await this.update({ identity: String(identity) });
    this.#identity = identity;
  }

  /** Changes facts at once. Resolves when they are durable. */
  update(change: Partial<Facts>): Promise<void> {
    this.#facts = { ...this.#facts, ...change };
    const write = () => this.#file?.write(format(this.#facts));
    this.#writing = this.#writing.then(write, write);
    return this.#writing;
  }

  /** Resolves when all changes so far are durable. A write that has failed is tried again. */
  durable(): Promise<void> {
    return this.#writing.catch(() => this.update({}));
  }

  /** Resolves when no write is in progress. */
  idle(): Promise<void> {
    return this.#writing.catch(() => undefined);
  }
}

function checksumOf(facts: unknown): number {
  return portableCrc32c(new TextEncoder().encode(JSON.stringify(facts)));
}

function format(facts: Facts): string {
  return `${JSON.stringify({ format: FORMAT, facts, checksum: checksumOf(facts) })}\n`;
}

function parse(text: string): Facts | undefined {
  try {
    const { checksum, facts } = JSON.parse(text);
    return checksum === checksumOf(facts) ? facts : undefined;
  } catch {
    return undefined;
  }
}
