/**
 * The owner of a log: a node notes that at its first start, with the members that its cluster began with. Until the first change
 * of members, nothing else remembers them. Started with other ones, a node could be outvoted by members that lack what it has
 * acknowledged.
 */

import { Header, MessageKind } from "../core/abi.js";
import type { CoreNode } from "../core/node.js";
import { type OwnerNote, StorageError } from "../traits/storage.js";
import type { NodeId } from "../traits/transport.js";
import { TERM_LEAP } from "./recovery.js";

export interface Owner {
  readonly cluster: bigint;
  readonly group: number;
  readonly id: NodeId;
  /** The initial members; none for a node that was added later. */
  readonly members: readonly NodeId[];
}

/** An owner as it is stored. The cluster's id is a string, because JSON has no 64-bit numbers. */
type Noted = Omit<Owner, "cluster"> & { readonly cluster: string };

/**
 * Checks which node a log belongs to, or records that at the first start.
 * @param isNew whether the storage is empty: then the node starts for the first time
 * @returns the members that the cluster began with
 * @throws {StorageError} if the log belongs to another node
 */
export async function settleOwner(note: OwnerNote, given: Owner, isNew: boolean): Promise<readonly NodeId[]> {
  const text = note.read();
  const found = text === undefined ? undefined : parse(text);
  if (found !== undefined) expectSameOwner(found, given);
  if (found !== undefined && !isNew) return found.members;
  const now = formatOwner(given);
  if (now !== text) await note.write(now);
  return given.members;
}

/** The owner that a note names; undefined if it is missing or damaged. */
export function ownerIn(note: OwnerNote | undefined): Owner | undefined {
  return parseIntact(note?.read());
}

/**
 * Checks that a log belongs to this node. Call it before the log is opened, because that may write to it.
 * @throws {StorageError} if the log belongs to another node, or to another kind of member
 */
export function expectOwnLog(note: OwnerNote | undefined, own: Omit<Owner, "members">): void {
  const found = parseIntact(note?.peek?.(own.cluster));
  if (found !== undefined) expectSameOwner(found, own);
}

function parseIntact(text: string | undefined): Owner | undefined {
  try {
    return text === undefined ? undefined : parse(text);
  } catch {
    return undefined;
  }
}

/** The settings name other members than the data does. */
export class OtherMembersError extends RangeError {
  /** @param stored the members that the data expects; none for a node that joins */
  constructor(
    message: string,
    readonly stored: readonly NodeId[],
  ) {
    super(message);
  }
}

/**
 * Checks the given members against the initial ones.
 * @throws {RangeError} if they differ
 */
export function expectFirst(first: readonly NodeId[], given: readonly NodeId[]): void {
  const [before, now] = [first, given].map(nameMembers);
  if (before === now) return;
  throw new OtherMembersError(
    `this node first started with ${before}, not with ${now}: give that again, ` +
      "and change members with addMember and removeMember",
    first,
  );
}

/** Whether a message shows that its sender belongs to another cluster of the same name. */
export function isFromAnotherCluster(core: CoreNode, message: Uint8Array): boolean {
  return claimsToLead(core, message) || predatesRecovery(core, message);
}

/**
 * Whether the sender was left out by a recovery, which has raised the term by a leap. A response would tell it the new term. The old members
 * could then elect a leader in a later one, which would overwrite this node. This guards nodes whose transport checks no identity.
 */
function predatesRecovery(core: CoreNode, message: Uint8Array): boolean {
  if (core.term < TERM_LEAP || message.length < Header.size) return false;
  const view = new DataView(message.buffer, message.byteOffset);
  const lag = core.term - Number(view.getBigUint64(Header.term, true));
  return lag > TERM_LEAP / 2 && core.rolesOf(view.getUint32(Header.from, true)) === 0;
}

/**
 * Whether a message says that another node leads this one, which is the only member since its cluster began. Nobody can have been elected
 * without its vote: the sender leads another cluster of the same name.
 */
function claimsToLead(core: CoreNode, message: Uint8Array): boolean {
  if (core.members !== 1 || core.configurationIndex !== 0 || core.rolesOf(core.plan.id) === 0) return false;
  const kind = message[Header.kind];
  return kind === MessageKind.APPEND || kind === MessageKind.INSTALL_SNAPSHOT;
}

/** Whether the cluster has just its initial members, and the list names a majority of others: those would bootstrap a second cluster. */
export function isOutnumbered(core: CoreNode, first: readonly NodeId[], given: readonly NodeId[]): boolean {
  const hasInitialMembers = core.members === first.length && first.every((id) => core.rolesOf(id) !== 0);
  return hasInitialMembers && 2 * given.filter((id) => !first.includes(id)).length > given.length;
}

function nameMembers(ids: readonly NodeId[]): string {
  if (ids.length === 0) return "joins: true";
  const named = [...ids].sort((one, other) => one - other).join(", ");
  return ids.length === 1 ? `member ${named} alone` : `the members ${named}`;
}

/** @throws {StorageError} if the log belongs to another node */
function expectSameOwner(found: Owner, given: Omit<Owner, "members">): void {
  if (found.id === given.id && found.cluster === given.cluster && found.group === given.group) return;
  throw new StorageError(
    `the log is that of ${nameNode(found)}, and this is ${nameNode(given)}: give each node a log of its own`,
  );
}

function nameNode({ cluster, group, id }: Omit<Owner, "members">): string {
  return `node ${id} of cluster ${cluster}n${group === 0 ? "" : `, group ${group}`}`;
}

export function formatOwner({ cluster, group, id, members }: Owner): string {
  return JSON.stringify({ cluster: String(cluster), group, id, members });
}

function parse(text: string): Owner {
  try {
    const { cluster, group, id, members }: Noted = JSON.parse(text);
    const isWhole = [group, id, ...members].every(Number.isInteger);
    if (isWhole) return { cluster: BigInt(cluster), group, id, members };
  } catch {
    // Told below, like any other text.
  }
  throw new StorageError(
    "what the node noted about its log (owner.json) cannot be read: if this is its log, and its members are those of its first start, " +
      "remove the note",
  );
}
