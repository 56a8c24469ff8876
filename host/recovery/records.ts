/** The records in the directory of a stopped member. Each kind has its own files; a recovery reads and renews them through one interface. */

import type { MemberInfo } from "../core/configuration.js";
import { CLUSTER_VERSION } from "../kv/request.js";
import { BoardIdentityFile } from "../member/directory/identity-file.js";
import { type MemberFacts, MemberRecord, NO_FACTS, ROSTER_FILE } from "../member/directory/record.js";
import { initialFacts, RECORD_FILE } from "../member/directory/replica-record.js";
import { formatOwner, ownerIn } from "../node/owner.js";
import type { StandIns } from "../node/stand-ins.js";
import { type StoppedState, sharedLogError } from "../node/stopped-node.js";
import { OUTCOMES_FILE } from "../replica/state/outcome-journal.js";
import { sessionStandIns } from "../session/stand-ins.js";
import { kindsIn, listIfThere, type MemberKind } from "../storage/fs/directory-kind.js";
import type { FileSystem } from "../storage/fs/file-system.js";
import { OwnerFile } from "../storage/fs/owner-file.js";
import type { NodeId } from "../traits/transport.js";
import { drawIdentity, formatCluster } from "../transport/cluster-identity.js";
import { drawFinalIdentity } from "../transport/udp/identity.js";
import { replicaStandIns } from "./replica-stand-ins.js";
import type { RecordedFacts } from "./store-replay.js";
import { storeStandIns } from "./store-stand-ins.js";

export interface Renewal {
  readonly own: MemberInfo;
  readonly before: StoppedState;
  /** The cluster's new name, if it gets one. */
  readonly cluster: bigint | undefined;
  readonly random: () => number;
}

export interface StoppedRecord {
  /** The kind of member; undefined, like the id, if the directory does not say. */
  readonly kind: MemberKind | undefined;
  readonly id: NodeId | undefined;
  /** Whether {@link renew} draws an identity, which keeps the old members out. */
  readonly hasIdentity: boolean;
  /** Why the cluster's name cannot change; undefined if it can. */
  readonly fixedName?: string;
  readonly standIns?: StandIns;
  /** Set for a server whose log this release can replay. */
  readonly store?: RecordedFacts | undefined;
  /** Makes the directory that of a new cluster. Durable when it resolves. */
  renew(renewal: Renewal): Promise<void>;
}

const NO_RECORD: StoppedRecord = {
  kind: undefined,
  id: undefined,
  hasIdentity: false,
  fixedName: "the directory has no record that holds the name, so give the new one at the next start",
  standIns: sessionStandIns,
  renew: async () => undefined,
};

/** Reads the record of a stopped member of any kind. Throws a StorageError for a host of groups. */
export async function readRecord(directory: string, fileSystem: FileSystem): Promise<StoppedRecord> {
  const kind = kindOfStopped(directory, fileSystem);
  if (kind === "groups") throw sharedLogError(directory);
  if (kind === "replica") return replicaRecord(directory, fileSystem);
  if (kind === "server") return serverRecord(directory, fileSystem);
  if (kind === "board member") return boardMemberRecord(directory, fileSystem);
  return nodeRecord(directory, fileSystem);
}

/** The kind of member that a directory belongs to. One that has lost its record is known by its other files. */
function kindOfStopped(directory: string, fileSystem: FileSystem): MemberKind | undefined {
  const [kind] = kindsIn(directory, fileSystem);
  if (kind !== undefined && kind !== "node") return kind;
  const names = listIfThere(directory, fileSystem);
  if (names.includes(OUTCOMES_FILE)) return "replica";
  if (!names.includes(ROSTER_FILE)) return kind;
  return kind === "node" ? "board member" : "server";
}

function nodeRecord(directory: string, fileSystem: FileSystem): StoppedRecord {
  const file = new OwnerFile(directory, fileSystem);
  const owner = kindsIn(directory, fileSystem).includes("node") ? ownerIn(file) : undefined;
  if (owner === undefined) return NO_RECORD;
  const renew = async ({ cluster }: Renewal) => {
    if (cluster !== undefined) await file.write(formatOwner({ ...owner, cluster }));
  };
  return { kind: "node", id: owner.id, hasIdentity: false, standIns: sessionStandIns, renew };
}

function boardMemberRecord(directory: string, fileSystem: FileSystem): StoppedRecord {
  const node = nodeRecord(directory, fileSystem);
  const renew = async (renewal: Renewal) => {
    const file = new BoardIdentityFile(directory);
    await file.keepBoardIdentity(otherBoardIdentity(file.boardIdentity, renewal));
    await node.renew(renewal);
    await renewRoster(directory, fileSystem, renewal, []);
  };
  return { kind: "board member", id: node.id, hasIdentity: true, renew };
}

async function serverRecord(directory: string, fileSystem: FileSystem): Promise<StoppedRecord> {
  // Only here, so that a program without a server does not load the schema's library.
  const { initialMembersOf, readNodeRecord, USERS_NAME, writeNodeRecord } = await import(
    "../member/directory/node-record.js"
  );
  const found = readNodeRecord(directory, fileSystem);
  const store = { clusterVersion: found?.clusterVersion, hasUsers: fileSystem.list(directory).includes(USERS_NAME) };
  if (found === undefined) return { ...unnamedServerRecord(directory, fileSystem), store };
  const renew = async (renewal: Renewal) => {
    const cluster = renewal.cluster === undefined ? found.cluster : `0x${renewal.cluster.toString(16)}`;
    const identity =
      found.transport === "udp"
        ? { boardIdentity: otherBoardIdentity(found.boardIdentity, renewal) }
        : { identity: formatCluster(newIdentity(renewal)) };
    await writeNodeRecord(directory, { ...found, ...identity, cluster }, fileSystem);
    await renewRoster(directory, fileSystem, renewal, initialMembersOf(found) ?? []);
  };
  return {
    kind: "server",
    id: found.id,
    hasIdentity: true,
    standIns: (log) => storeStandIns(log, found.clusterVersion),
    store: (found.clusterVersion ?? 0) <= CLUSTER_VERSION ? store : undefined,
    renew,
  };
}

/** The record of a server that has lost node.json. The roster holds the identity until the next start replaces it. */
function unnamedServerRecord(directory: string, fileSystem: FileSystem): StoppedRecord {
  const renew = (renewal: Renewal) => renewRoster(directory, fileSystem, renewal, [], String(newIdentity(renewal)));
  return { ...NO_RECORD, kind: "server", hasIdentity: true, standIns: storeStandIns, renew };
}

function replicaRecord(directory: string, fileSystem: FileSystem): StoppedRecord {
  const record = new MemberRecord(new OwnerFile(directory, fileSystem, RECORD_FILE), initialFacts("", 0)).load();
  const { facts } = record;
  const renew = async (renewal: Renewal) => {
    const { before, own } = renewal;
    const firstChanged = before.loss?.dropped[0]?.first ?? before.lastIndex + 1;
    const kept = Object.entries(facts.versionEntries ?? {}).filter(([index]) => Number(index) <= before.lastIndex);
    // Later indexes will have other entries. A migration that has passed only on a lost peer must run here again.
    const failures = Object.entries(facts.failedActivations ?? {}).filter(
      ([index, failure]) => Number(index) <= before.lastIndex && failure !== "stands",
    );
    // Commands have other outcomes after a gap.
    if (firstChanged <= before.lastIndex && fileSystem.list(directory).includes(OUTCOMES_FILE))
      await fileSystem.remove(`${directory}/${OUTCOMES_FILE}`);
    await record.update({
      // The peers that have left show that this member has not always run alone, and so may keep the option `join`.
      ...renewedFacts(facts, renewal, Object.keys(facts.storages).map(Number)),
      id: own.id,
      identity: String(newIdentity(renewal)),
      hasLeft: false,
      address: facts.address && own.address,
      versionEntries: Object.fromEntries(kept),
      failedActivations: failures.length === 0 ? undefined : Object.fromEntries(failures),
      intactIndex: Math.min(firstChanged - 1, facts.intactIndex ?? firstChanged),
    });
  };
  return {
    kind: "replica",
    id: facts.id || nodeRecord(directory, fileSystem).id,
    hasIdentity: true,
    fixedName: "a cluster of replicas has the name of its machine, and its new identity keeps the old members out",
    standIns: (log) => replicaStandIns(log, facts),
    renew,
  };
}

function renewRoster(
  directory: string,
  fileSystem: FileSystem,
  renewal: Renewal,
  initial: readonly NodeId[],
  identity?: string,
): Promise<void> {
  const record = new MemberRecord(new OwnerFile(directory, fileSystem, ROSTER_FILE), NO_FACTS).load();
  return record.update({ ...renewedFacts(record.facts, renewal, initial), identity });
}

/** A recovered member's facts. The other members start with empty directories, so their storage ids are forgotten. */
function renewedFacts(
  { formerMembers = [], storages }: MemberFacts,
  { before, own }: Renewal,
  earlier: readonly NodeId[],
): MemberFacts {
  const storage = storages[own.id];
  const latest = before.configuration?.members.map(({ id }) => id) ?? [];
  return {
    storages: storage === undefined ? {} : { [own.id]: storage },
    hasLog: true,
    minLeaderIndex: before.lastIndex + 1,
    formerMembers: [...new Set([...formerMembers, ...earlier, ...latest])],
  };
}

function newIdentity({ random }: Renewal): bigint {
  return drawIdentity((length) => Uint8Array.from({ length }, () => random() * 256));
}

/** Draws a board cluster's identity that differs from the old one. With only 15 random bits, they could be equal. */
function otherBoardIdentity(old: number | undefined, renewal: Renewal): number {
  const drawn = drawFinalIdentity(renewal.random);
  return drawn === old ? otherBoardIdentity(old, renewal) : drawn;
}
