/**
 * node.json in a node's data directory says which node the data belongs to. A node must never start with another node's
 * log, as a node of another cluster, or by creating a second cluster when it is a member of the first.
 */

import { join } from "node:path";
import * as v from "#included/valibot";
import { reasonOf } from "../../base/fs-errors.js";
import { decodeText } from "../../base/text.js";
import { UsageError } from "../../base/usage-error.js";
import { isStorageFile } from "../../storage/file-names.js";
import { isLogFile, listIfThere } from "../../storage/fs/directory-kind.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import { type MirroredText, mirroredNames, readMirrored, writeMirrored } from "../../storage/fs/mirrored-file.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { finalName, replaceFile } from "../../storage/fs/replace-file.js";
import { readIfThere, readTextIfThere } from "../../storage/fs/small-file.js";
import { snapshotIndex } from "../../storage/fs/snapshot-names.js";
import { TLS_MODES } from "../../transport/tls/mode.js";
import { MAX_BOARD_IDENTITY } from "../../transport/udp/identity.js";
import { ROSTER_FILE } from "./record.js";

const FILE = "node.json";
/** The name of the file that says that the cluster has users; see users-file.ts. */
export const USERS_NAME = "users";
/** A marker that stored directories may contain. It has no effect. */
const LEGACY_DEFAULTS_NAME = "legacy-defaults";
const MAX_ID = 0xffffffff;

/** How the node was started the last time, as flags have it: enough to start it again. */
const startSchema = v.object({
  listen: v.string(),
  http: v.string(),
  /** The cluster's initial members; none for a node that joined. */
  members: v.array(v.string()),
  /** The HTTP addresses of members, for a node that may not have been added yet. */
  join: v.array(v.string()),
  /** The node's TLS settings; left out without TLS. */
  tls: v.optional(
    v.object({
      ca: v.string(),
      cert: v.string(),
      key: v.string(),
      /** There if the certificates come from a secret, with the secret's file if it has one. */
      secret: v.optional(v.object({ file: v.optional(v.string()) })),
      mode: v.optional(v.picklist(TLS_MODES)),
      anonymousClients: v.boolean(),
    }),
  ),
  /** Whether the operator has allowed ports beyond loopback without TLS. */
  insecure: v.optional(v.boolean()),
  /** The port for metrics and health alone; left out if there is none. */
  metrics: v.optional(v.string()),
  /** Where OpenTelemetry traces go; left out if none are sent. */
  otlp: v.optional(v.object({ url: v.string(), ratio: v.optional(v.number()) })),
  /** The largest datagram, for a node in a cluster with boards. */
  maxDatagram: v.optional(v.number()),
  storeBytes: v.optional(v.number()),
  datagramKey: v.optional(v.string()),
});
export type NodeStart = v.InferOutput<typeof startSchema>;

const hexadecimal = v.pipe(v.string(), v.regex(/^0x[0-9a-f]{1,16}$/));
/**
 * A suffix that keeps old releases out. Those before cluster version 4 ignore unknown fields, but refuse an unknown
 * transport and quote it. So this follows the transport of a node with a `clusterVersion`.
 */
const BARRIER = "; the cluster has been upgraded, so start the newer release again and leave this file as it is";

const recordSchema = v.object({
  /** The id made from the cluster's name. */
  cluster: hexadecimal,
  /** The cluster's drawn identity; left out until the node has learned it. */
  identity: v.optional(hexadecimal),
  /** The identity of a cluster with boards, which takes the place of `identity` (transport/udp/identity.ts). */
  boardIdentity: v.optional(v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(MAX_BOARD_IDENTITY))),
  /** The cluster version that a release must know to open the directory; left out below 4. */
  clusterVersion: v.optional(v.pipe(v.number(), v.integer())),
  id: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(MAX_ID)),
  /** How the node was first started: as one of the initial members, or to be added later. */
  origin: v.picklist(["first", "joined"]),
  /** The transport of the node's cluster. Boards can follow a log over UDP, but may be unable to follow another one. */
  transport: v.optional(
    v.pipe(
      v.string(),
      v.transform((text) => text.split(";")[0]),
      v.picklist(["tcp", "udp"]),
    ),
    "tcp",
  ),
  start: v.optional(startSchema),
});

/** The contents of node.json while a command fills the directory. */
const unfinishedSchema = v.object({ unfinished: v.string() });

/** The contents of node.json: the node that owns the directory. */
export type NodeRecord = v.InferOutput<typeof recordSchema>;

/** Whether a file has only zeros, as a power failure could leave an old node.json. It then counts as missing. */
const isEmptied = (bytes: Uint8Array) => bytes.every((byte) => byte === 0);

/** Reads node.json; undefined if there is none, or it says nothing. Throws a UsageError if it cannot be read. */
export function readNodeRecord(
  directory: string,
  fileSystem: FileSystem = new NodeFileSystem(),
): NodeRecord | undefined {
  const file = join(directory, FILE);
  const { isFromCopy, text = "" } = readCopies(file, fileSystem);
  const bytes = isFromCopy ? new TextEncoder().encode(text) : readIfThere(file, fileSystem);
  if (bytes === undefined || isEmptied(bytes)) return undefined;
  try {
    const found: unknown = JSON.parse(decodeText(bytes, file));
    const unfinished = v.safeParse(unfinishedSchema, found);
    if (unfinished.success) return refuseUnfinished(directory, unfinished.output.unfinished);
    return v.parse(recordSchema, found);
  } catch (error) {
    if (error instanceof UsageError) throw error;
    // A record without a checksum has no copy. Like an emptied file, the flags replace it.
    if (!/crc32c|clusterVersion/.test(text) && hasLog(directory, fileSystem)) return undefined;
    const reason = reasonOf(error);
    throw new UsageError(
      `${file} cannot be read (${reason}). ` +
        'Recreate it in the form {"cluster": "0x...", "id": ..., "origin": "first" or "joined"}',
    );
  }
}

/** The ids of the initial members; undefined if the record does not say. */
export function initialMembersOf({ clusterVersion, id, start }: NodeRecord): number[] | undefined {
  if (start !== undefined) return start.members.map((member) => Number.parseInt(member, 10));
  // Releases with cluster versions leave the start out only for a server without peers.
  return clusterVersion === undefined ? undefined : [id];
}

/** Reads node.json or its copy. If only the copy is left, the file counts as emptied. */
export function readCopies(file: string, fileSystem: FileSystem): MirroredText {
  const read = (name: string) => readTextIfThere(name, fileSystem);
  const hasCopy = () => mirroredNames(file).some((name) => read(name) !== undefined);
  return readMirrored(file, (name) => read(name) ?? (hasCopy() ? "" : undefined));
}

/** Whether node.json or its copy exists, whatever it says. A node writes them only when its log is durable. */
export function hasNodeFile(directory: string, fileSystem: FileSystem = new NodeFileSystem()): boolean {
  return readCopies(join(directory, FILE), fileSystem).text !== undefined;
}

/** Whether a node creates a file of this name in its directory. Any other one is an operator's. */
export function isNodeFile(name: string): boolean {
  return (
    [...mirroredNames(FILE), ROSTER_FILE, USERS_NAME, LEGACY_DEFAULTS_NAME].includes(finalName(name)) ||
    isStorageFile(name)
  );
}

/** A command was interrupted while it filled the directory. */
export class UnfinishedDirectoryError extends UsageError {}

function refuseUnfinished(directory: string, command: string): never {
  throw new UnfinishedDirectoryError(
    `${directory} was left incomplete by an interrupted ${command}: empty the directory, and run that command again`,
  );
}

/** Marks a directory that a command is filling, so that every start refuses it until node.json is written. */
export async function markUnfinished(
  directory: string,
  command: string,
  fileSystem: FileSystem = new NodeFileSystem(),
): Promise<void> {
  await replaceFile(join(directory, FILE), `${JSON.stringify({ unfinished: command })}\n`, fileSystem);
}

/** Whether a power failure or damage has destroyed the contents of node.json. */
export function isNodeRecordLost(directory: string, fileSystem: FileSystem = new NodeFileSystem()): boolean {
  return hasNodeFile(directory, fileSystem) && readNodeRecord(directory, fileSystem) === undefined;
}

/** Writes node.json durably. If it already has these contents, nothing is written, so a full disk does not matter. */
export async function writeNodeRecord(
  directory: string,
  identity: NodeRecord,
  fileSystem: FileSystem = new NodeFileSystem(),
): Promise<void> {
  const file = join(directory, FILE);
  const transport = identity.clusterVersion === undefined ? identity.transport : `${identity.transport}${BARRIER}`;
  const text = `${JSON.stringify({ ...identity, transport }, undefined, 2)}\n`;
  const found = readCopies(file, fileSystem);
  if (!found.isIntact || found.text !== text) await writeMirrored(file, text, fileSystem);
}

/** Whether a node has run in this directory, which may lack its node.json. */
export function hasLog(directory: string, fileSystem: FileSystem = new NodeFileSystem()): boolean {
  return listIfThere(directory, fileSystem).some(isLogFile);
}

export function hasSnapshot(directory: string, fileSystem: FileSystem = new NodeFileSystem()): boolean {
  return listIfThere(directory, fileSystem).some((name) => snapshotIndex(name) !== undefined);
}

/** Throws a UsageError if the directory's node.json names another node. */
export function checkDirectory(
  directory: string,
  own: NodeRecord,
  fileSystem: FileSystem = new NodeFileSystem(),
): void {
  const found = readNodeRecord(directory, fileSystem);
  if (found === undefined) return;
  if (found.id !== own.id) {
    throw new UsageError(`${directory} holds the data of node ${found.id}: leave --id out, or give another --data`);
  }
  if (BigInt(found.cluster) !== BigInt(own.cluster)) {
    throw new UsageError(
      `${directory} contains a node of cluster ${found.cluster}, but this is cluster ${own.cluster}: leave --cluster out, or give ` +
        "another --data",
    );
  }
  if (found.transport !== own.transport) {
    throw new UsageError(
      `node ${own.id} in ${directory} belongs to a cluster that uses ${found.transport.toUpperCase()}: start it with --transport ${found.transport}`,
    );
  }
  if (found.origin === own.origin) return;
  throw new UsageError(
    found.origin === "joined"
      ? `node ${own.id} in ${directory} was started with --join: start it with --join again, or with --data alone. Otherwise it would start a second cluster`
      : `node ${own.id} in ${directory} is one of the first members of its cluster: start it with the same flags as the first time, without --join, or with --data alone`,
  );
}
