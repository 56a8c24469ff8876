/** The owner of a data directory, from the record of any kind of member. Nothing is written. */

import { reasonOf } from "../../base/fs-errors.js";
import { ownerIn } from "../../node/owner.js";
import { kindsIn, type MemberKind } from "../../storage/fs/directory-kind.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import { OwnerFile } from "../../storage/fs/owner-file.js";
import { StorageError } from "../../traits/storage.js";
import type { NodeId } from "../../traits/transport.js";
import { NO_IDENTITY } from "../../transport/cluster-identity.js";
import { BoardIdentityFile } from "./identity-file.js";
import { initialMembersOf, readNodeRecord } from "./node-record.js";
import { parseFacts } from "./record.js";
import { type Facts, RECORD_FILE } from "./replica-record.js";

/** Who owns a data directory. A fact that the directory lacks is 0 or empty. */
export interface RecordSummary {
  readonly kind: MemberKind;
  readonly id: NodeId;
  /** The full name of a replica's machine. */
  readonly machine: string;
  readonly failedActivations?: Facts["failedActivations"];
  readonly skipped?: Facts["skipped"];
  readonly skipRules?: Facts["skipRules"];
  readonly bundles?: Facts["bundles"];
  readonly isProven?: boolean;
  readonly cluster: bigint;
  readonly identity: bigint;
  readonly hasLeft: boolean;
  readonly initialMembers: readonly NodeId[];
  /** Why the record cannot be read. */
  readonly damage?: string;
}

/** Reads who owns a data directory. Throws a StorageError for a host of groups, and for a later release's record. */
export function summarizeRecord(directory: string, fileSystem: FileSystem): RecordSummary {
  const [kind = "node"] = kindsIn(directory, fileSystem);
  if (kind === "groups")
    throw new StorageError(
      `${directory} holds the shared log of several Raft groups: open it with GroupHost`,
      directory,
    );
  const { cluster = 0n, id = 0, members = [] } = ownerIn(new OwnerFile(directory, fileSystem)) ?? {};
  const common = { kind, id, machine: "", cluster, identity: NO_IDENTITY, hasLeft: false, initialMembers: members };
  try {
    return { ...common, ...READERS[kind](directory, fileSystem) };
  } catch (error) {
    if (error instanceof StorageError) throw error;
    return { ...common, damage: reasonOf(error) };
  }
}

type Reader = (directory: string, fileSystem: FileSystem) => Partial<RecordSummary>;

const READERS: Record<Exclude<MemberKind, "groups">, Reader> = {
  replica(directory, fileSystem) {
    const facts = parseFacts<Facts>(new OwnerFile(directory, fileSystem, RECORD_FILE).read());
    if (facts === undefined) return { damage: `${directory}/${RECORD_FILE} is damaged` };
    const { bundles, failedActivations, hasLeft, id, machine, skipped, skipRules } = facts;
    const [identity, isProven] = [BigInt(facts.identity), facts.isProven === true];
    return { id, machine, identity, hasLeft, failedActivations, skipped, skipRules, bundles, isProven };
  },
  server(directory) {
    const record = readNodeRecord(directory);
    if (record === undefined) return { damage: `${directory}/node.json is damaged` };
    const { boardIdentity = 0, cluster, id, identity = boardIdentity } = record;
    return { id, cluster: BigInt(cluster), identity: BigInt(identity), initialMembers: initialMembersOf(record) ?? [] };
  },
  "board member": (directory) => ({ identity: BigInt(new BoardIdentityFile(directory).boardIdentity) }),
  node: () => ({}),
};
