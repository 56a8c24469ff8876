/** `replica.json`: whose directory it is and the cluster's identity, besides the facts of every member (record.ts). */

import type { IdentityStore } from "../../node/monitors/identity-monitor.js";
import { type OwnerNote, StorageError } from "../../traits/storage.js";
import type { NodeId } from "../../traits/transport.js";
import { type MemberFacts, MemberRecord, NO_FACTS, type SkippedCommands } from "./record.js";

export const RECORD_FILE = "replica.json";

/** How far an activation has got whose migration has failed here. See replica/upgrades/failed-activations.ts. */
export type ActivationFailure = "failed" | "stands" | "cancelled";

/** What a replica's record keeps about bundles. See replica/upgrades/bundle-guard.ts. */
export interface BundleFacts {
  /** Whether a bundle has ever been active. */
  readonly isAdopted?: boolean;
  /** The bundle that runs the entries from before the cluster's first bundle. */
  readonly standIn?: string | undefined;
  /** By digest, the index from which on a kept bundle is no longer active. */
  readonly neededUntil?: Readonly<Record<string, number>>;
}

/** The loss of a lagging member's own state to the leader's snapshot. See replica/divergence/resync.ts. */
export interface Overwrite {
  /** The snapshot's index. */
  readonly index: number;
  /** The member's time of day, in ms. */
  readonly time: number;
  /** The number of the last resync that the member had finished by then. */
  readonly afterResync: number;
}

export interface Facts extends MemberFacts {
  /** The machine's name; empty if a recovery has replaced a damaged record. owner.json still tells machines apart. */
  readonly machine: string;
  readonly id: NodeId;
  /** Whether the directory belongs to a durable machine. Older records lack it. */
  readonly isDurable?: boolean | undefined;
  /** The cluster's identity, in decimal; "0" until it is known. */
  readonly identity: string;
  readonly hasLeft: boolean;
  /** The address that was chosen for a member that joined without one. */
  readonly address?: string | undefined;
  /** Copies of the entries that changed a version, in base64 by index. All later commands depend on them, so a recovery puts them back. */
  readonly versionEntries?: Readonly<Record<number, string>>;
  /** By index, the activations whose migration has failed on this member. */
  readonly failedActivations?: Readonly<Record<number, ActivationFailure>> | undefined;
  /** The index of the latest activation whose new version this member has reached. Older records lack it. */
  readonly migratedAt?: number;
  /** The version of the program that runs, and the index up to which earlier programs had computed the outcomes (replica/divergence/previous-guard.ts). */
  readonly program?: { readonly version: number; readonly since: number };
  /** Set if the state comes from a wrong `previous`, and must be replaced by a peer's. */
  readonly hasWrongState?: true | undefined;
  /** The index up to which the outcomes may come from a wrong `previous`, although the state is healed. */
  readonly wrongUpTo?: number;
  /** The peers that have had another outcome or state since the last resync. */
  readonly differingPeers?: readonly NodeId[];
  /** Set if any difference between the members binds them (replica/divergence/verdicts.ts). */
  readonly isProven?: true;
  /**
   * Set from the time when a majority has had another outcome, until a resync. Only a store without a digest has it.
   */
  readonly isOutvoted?: true | undefined;
  /** The paths of the fields in `initial` of the code that has run last (replica/upgrades/state-checks.ts). */
  readonly initialFields?: { readonly version: number; readonly paths: readonly string[] } | undefined;
  /** The latest commands that were named as stalled, and have finished after all (replica/state/skip-rules.ts). */
  readonly slowCommands?: SkippedCommands | undefined;
  /** The number of the last resync for which this member has tried to save its own state. */
  readonly backedUpFor?: number;
  /** The latest snapshot of a leader that has replaced a state of this member's own. */
  readonly overwritten?: Overwrite;
  /** An index at which this version of the machine was active. Earlier snapshots may need `previous`. */
  readonly activation?: { readonly version: number; readonly index: number };
  /** From a recovery until the next start: the index up to which the log is unchanged. A durable store must not be ahead of it. */
  readonly intactIndex?: number | undefined;
  /** The newest cluster version of the release that has restored this directory. Older records lack it. */
  readonly restoredUnder?: number;
  /** The highest index at which a peer's state has replaced this member's, or a snapshot its durable store. */
  readonly copiedIndex?: number;
  /** The machine's version in the last such state of a durable store. Older records lack it. */
  readonly copiedVersion?: number;
  /** The index that a state needs for this joined member to run the log on it (copying/earlier-programs.ts). */
  readonly joinedAt?: number;
  readonly bundles?: BundleFacts | undefined;
}

export function initialFacts(machine: string, id: NodeId): Facts {
  return { machine, id, ...NO_FACTS, identity: "0", hasLeft: false };
}

export class ReplicaRecord extends MemberRecord<Facts> implements IdentityStore {
  override readonly name = RECORD_FILE;
  /** Whether the file may have been written when the directory had a log. Before that, it has only the address. */
  readonly hasRun: boolean;
  #identity: bigint;

  /**
   * Loads a replica's record.
   * @param file undefined for a replica in memory
   * @throws {StorageError} if it is the record of another machine or member
   */
  constructor(file: OwnerNote | undefined, machine: string, id: NodeId) {
    super(file, initialFacts(machine, id));
    const found = this.load().facts;
    if ((found.machine || machine) !== machine || found.id !== id) {
      throw new StorageError(
        `the data directory belongs to member ${found.id} of machine "${found.machine}", and this is member ${id} of machine "${machine}": ` +
          "give each replica a directory of its own",
      );
    }
    this.hasRun = this.isDamaged || found.hasLog || Object.keys(found.storages).length > 0;
    this.#identity = BigInt(found.identity);
  }

  get identity(): bigint {
    return this.#identity;
  }

  async keepIdentity(identity: bigint): Promise<void> {
    await this.update({ identity: String(identity) });
    this.#identity = identity;
  }

  /** Stores a copy of an entry that changed a version. A write that fails is made up for by the next one. */
  keepVersionEntry(index: number, entry: Uint8Array): void {
    const { versionEntries } = this.facts;
    const text = btoa(Array.from(entry, (byte) => String.fromCharCode(byte)).join(""));
    if (versionEntries?.[index] === text) return;
    this.update({ versionEntries: { ...versionEntries, [index]: text } }).catch(() => undefined);
  }
}
