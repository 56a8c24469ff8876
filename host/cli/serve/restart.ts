/** The restart of a node from its data directory alone: node.json holds its identity and the flags of its last start. */

import { join } from "node:path";
import { hasLog, type NodeRecord, type NodeStart } from "../../member/directory/node-record.js";
import { type MemberFacts, parseFacts, ROSTER_FILE } from "../../member/directory/record.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { readTextIfThere } from "../../storage/fs/small-file.js";
import { parseAddress } from "../../transport/address.js";
import { tlsPolicyOf } from "../../transport/tls/mode.js";
import { type MemberFlag, member } from "../flags/flags.js";
import type { MetricsFlags } from "../flags/metrics-flag.js";
import { asksForTls, type NodeTlsFlags } from "../flags/tls-flags.js";
import type { TracingFlags } from "../flags/tracing-flags.js";
import { SECRET_VARIABLE } from "../process/environment.js";
import { UsageError } from "../process/output.js";
import type { TransportFlags } from "./serve-boards.js";
import { planServe, type ServeAddressFlags, type ServePlan } from "./serve-plan.js";

/** The flags that may be left out if the data directory records them. */
export interface IdentityFlags extends Partial<TransportFlags>, NodeTlsFlags, TracingFlags, MetricsFlags {
  readonly data: string;
  readonly id?: number;
  readonly cluster?: bigint;
}

/**
 * The record for a start with `--tls-mode off`, which is the only way to drop the recorded TLS settings.
 * @throws {UsageError} if the flags still ask for TLS, which would return as soon as the mode is left out
 */
export function withoutTls(flags: NodeTlsFlags, said: NodeRecord | undefined): NodeRecord | undefined {
  if (asksForTls(flags))
    throw new UsageError(`--tls-mode off turns TLS off: remove --secret-file, ${SECRET_VARIABLE}, --certs and --ca`);
  if (said?.start === undefined) return said;
  const { tls: _, ...start } = said.start;
  return { ...said, start };
}

/**
 * The node's identity, by its flags and else by its directory.
 * @throws {UsageError} when neither says it
 */
export function identify(flags: IdentityFlags, said?: NodeRecord) {
  const { cluster, data, id, datagramKey, maxDatagram, metrics, otlp, otlpRatio, storeBytes, transport } = flags;
  const missing = [...(id === undefined ? ["--id"] : []), ...(cluster === undefined ? ["--cluster"] : [])];
  if (said === undefined && missing.length > 0) {
    const why = hasLog(data)
      ? `${data} holds a node's log, but node.json, which names the node, is missing or empty. Restore it, or repeat all flags of the first start`
      : `no node has run in ${data} yet, so it has no saved settings. Is its volume mounted?`;
    throw new UsageError(`${missing.join(" and ")} must be given: ${why}`);
  }
  // The settings of one transport do not apply to another.
  const before = transport === undefined || transport === said?.transport ? said?.start : undefined;
  const datagram = maxDatagram ?? before?.maxDatagram;
  const sealedWith = datagramKey ?? before?.datagramKey;
  const store = storeBytes ?? before?.storeBytes;
  const probes = metrics === undefined ? said?.start?.metrics : undefined;
  const traces = otlp === undefined ? said?.start?.otlp : undefined;
  const tls = tlsAgain(flags, said?.start?.tls);
  const insecure = flags.insecure ?? consentAgain({ ...flags, ...tls }, said?.start);
  return {
    id: id ?? said?.id ?? 0,
    cluster: cluster ?? BigInt(said?.cluster ?? 0),
    transport: transport ?? said?.transport ?? "tcp",
    ...tls,
    ...(insecure === undefined ? {} : { insecure }),
    ...(datagram === undefined ? {} : { maxDatagram: datagram }),
    ...(store === undefined ? {} : { storeBytes: store }),
    ...(sealedWith === undefined ? {} : { datagramKey: sealedWith }),
    ...(probes === undefined ? {} : { metrics: parseAddress(probes) }),
    ...(traces === undefined ? {} : { otlp: traces.url, ...ratioOf(otlpRatio ?? traces.ratio) }),
  };
}

/**
 * The TLS settings that a restart takes from the last start, so that a forgotten flag never turns TLS off. With a secret,
 * --certs or --ca it takes none: a missing --anonymous-clients then means no anonymous clients.
 * @throws {UsageError} if the last start had a secret without a file
 */
function tlsAgain(flags: IdentityFlags, before: NodeStart["tls"]): NodeTlsFlags {
  if (asksForTls(flags) || before === undefined) return {};
  const {
    anonymousClients = before.anonymousClients,
    cert = before.cert,
    key = before.key,
    tlsMode = before.mode,
  } = flags;
  const common = { anonymousClients, ...(tlsMode && { tlsMode }) };
  if (before.secret === undefined) return { ca: before.ca, cert, key, ...common };
  if (before.secret.file !== undefined) return { secretFile: before.secret.file, ...common };
  throw new UsageError(`the node in ${flags.data} uses a secret: set ${SECRET_VARIABLE} again, or give --secret-file`);
}

/** The last start's --insecure. It ends with the move to TLS, or it would go on to admit anonymous clients. */
function consentAgain(flags: NodeTlsFlags, before: NodeStart | undefined): boolean | undefined {
  const wasRequired = tlsPolicyOf(before?.tls, before?.tls?.mode).isRequired;
  const isRequired = asksForTls(flags) && (flags.tlsMode ?? "require") === "require";
  return isRequired && !wasRequired ? undefined : before?.insecure;
}

function ratioOf(otlpRatio: number | undefined): Pick<TracingFlags, "otlpRatio"> {
  return otlpRatio === undefined ? {} : { otlpRatio };
}

export interface StartPlan extends ServePlan {
  /** Where the members are now, if they have all moved. */
  readonly moved: readonly MemberFlag[];
  /** The flags name other members than the first start did, which changes nothing. */
  readonly isOverruled: boolean;
  /** The flags name other members than the first start did, and count, because the node is still waiting for its cluster. */
  readonly hasNewList?: true;
}

/**
 * How to start a node, new or not, by its flags and its directory.
 * @throws {UsageError} if they do not say it, or contradict each other
 */
export function planStart(
  flags: ServeAddressFlags & { readonly moved?: boolean },
  directory: string,
  said?: NodeRecord,
): StartPlan {
  const again = planAgain(flags, directory, said);
  const plan = again ?? planServe(flags);
  const moved = flags.moved === true ? (flags.member ?? plan.members) : [];
  if (flags.moved === true && moved.length < 2) {
    throw new UsageError("--moved needs the new addresses of all members: give --member for each of them");
  }
  if (again === undefined && said?.origin === "joined" && moved.length > 0) {
    const others = moved.flatMap(({ http, id }) => (http === undefined || id === flags.id ? [] : [parseAddress(http)]));
    return { ...plan, origin: "joined", members: [], join: others, moved, isOverruled: false };
  }
  const isInitialMember = again === undefined && said?.origin === "first" && plan.origin === "first";
  const initialMembers = isInitialMember ? initialMembersIn(said.start?.members ?? []) : [];
  if (initialMembers.length === 0) return { ...plan, moved, isOverruled: false };
  const kept = goOnWith(initialMembers, plan.members);
  if (kept.isOverruled && initialMembers.length > 1 && isWaiting(directory, flags.id))
    return { ...plan, moved, isOverruled: false, hasNewList: true };
  return { ...plan, ...kept, moved };
}

/** Whether a node has started in this directory, and has never had an entry. */
function isWaiting(directory: string, id: number): boolean {
  const facts = parseFacts<MemberFacts>(readTextIfThere(join(directory, ROSTER_FILE), new NodeFileSystem()));
  return facts?.hasLog === false && facts.storages[id] !== undefined;
}

/**
 * The recorded initial members, with the addresses and priorities that the flags give now. The flags cannot change who
 * they are: until the first change of members, a node that took others for them could lead without a majority.
 */
function goOnWith(initialMembers: readonly MemberFlag[], given: readonly MemberFlag[]) {
  const now = new Map(given.map((one) => [one.id, one]));
  const isSame =
    initialMembers.length === now.size && initialMembers.every(({ id, witness }) => now.get(id)?.witness === witness);
  const members = initialMembers.map((one) => ({ ...one, ...now.get(one.id), witness: one.witness }));
  return { members, isOverruled: !isSame };
}

/**
 * Parses the recorded initial members one by one, so that equal addresses are accepted: one may have taken the address
 * of another that has left.
 */
function initialMembersIn(members: readonly string[]): MemberFlag[] {
  return members.flatMap((text) => member(text));
}

/**
 * The plan of the node's last start, at other addresses if flags say so; undefined if the flags give a whole new plan.
 * @throws {UsageError} when the directory lacks it
 */
function planAgain(flags: ServeAddressFlags, directory: string, said?: NodeRecord): ServePlan | undefined {
  const { bootstrap, http, listen, member: members } = flags;
  if (said === undefined || bootstrap === true || flags.join !== undefined || members !== undefined) return undefined;
  const { origin, start } = said;
  if (start === undefined) {
    const way = origin === "joined" ? "--join, --listen and --http" : "--member or --bootstrap";
    throw new UsageError(
      `${directory} does not say where its node listens, as an earlier version wrote it: give ${way} as the first time. ` +
        "From then on --data is enough",
    );
  }
  return {
    origin,
    members: initialMembersIn(start.members),
    join: start.join.map(parseAddress),
    listen: listen ?? parseAddress(start.listen),
    http: http ?? parseAddress(start.http),
  };
}
