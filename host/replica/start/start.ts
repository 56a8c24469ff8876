/** Checks a program's options for a replica, and makes its parts from them. The disk and the sockets come from a {@link Platform}. */

import {
  checkDataOption,
  expectFunction,
  expectNodeId,
  expectObject,
  expectText,
  expectWhole,
  kindOf,
} from "../../base/checks.js";
import { checkTimers, TICK_TIMERS } from "../../base/fake-timers.js";
import { describeError } from "../../base/fs-errors.js";
import { SHARED_CONTEXT } from "../../base/system.js";
import { expectKnownOptions } from "../../base/warning.js";
import { expectKnownFields, expectMachine, type Machine } from "../../machine/machine.js";
import { Pin } from "../../machine/pin.js";
import { ReplicaRecord } from "../../member/directory/replica-record.js";
import { PROCESS_RUNTIME, secureRandom } from "../../member/runtime.js";
import { OtherMembersError } from "../../node/owner.js";
import { MemoryStorage } from "../../storage/memory.js";
import { MemorySnapshotStore } from "../../storage/snapshot/memory.js";
import { RealTimers } from "../../timer/real.js";
import type { NodeId, Transport } from "../../traits/transport.js";
import { MemoryNetwork, MemoryTransport } from "../../transport/memory.js";
import type { CredentialFiles, CredentialSource } from "../../transport/tls/credentials.js";
import type { TlsMode } from "../../transport/tls/mode.js";
import type { PemInput } from "../../transport/tls/pem-input.js";
import type { Replica } from "../api.js";
import { checkSignal, checkTimeout } from "../calls/limits.js";
import type { Member } from "../cluster/membership.js";
import { Events } from "../events.js";
import { isRemedyApplied } from "../faulty-code/remedies.js";
import { watchInitial } from "../faulty-code/stuck-handlers.js";
import type { ReplicaNotice } from "../notices.js";
import {
  COMPARE_MODES,
  clusterOf,
  fullNameOf,
  type ReplicaData,
  type ReplicaParts,
  type ReplicaSettings,
} from "../parts.js";
import { openReplica } from "../replica.js";
import type { OpenBundles } from "../state/bundles.js";
import { NEWEST_CLUSTER_VERSION, rulesOf } from "../state/cluster-version.js";
import { BYTES_PER_KEY, type KeySettings } from "../state/deduplication.js";
import { SKIP_VARIABLE } from "../state/skip-rules.js";
import { STALL_MS } from "../state/stall-monitor.js";
import { ExpectedSchemas } from "../upgrades/expected-schemas.js";
import { describeMissingDigest } from "../upgrades/state-checks.js";
import { notAloneError } from "./lone-start.js";
import { describeRefusal } from "./other-members.js";

/**
 * The options of `startReplica`. Without any, a replica runs alone and keeps its log in memory.
 * @typeParam Pem give {@link PemInput} to allow buffers in `tls`
 */
export interface ReplicaOptions<Pem extends PemInput = string> extends ReplicaSettings {
  /** This member's id, 1 to 4294967295. It is never used again for another data directory. Default 1, for a replica that is alone. */
  readonly id?: NodeId | undefined;
  /**
   * The directory for the log and the snapshots; created if necessary. With null, the replica lives in memory, as it
   * does by default unless it uses TCP. A value of undefined is refused.
   */
  readonly data?: string | null | undefined;
  /**
   * The initial members, as "host:port" by id. Pass the same ids at every start; addresses may change. With neither
   * this option nor `join`, the replica runs alone.
   */
  readonly members?: Readonly<Record<NodeId, string>> | undefined;
  /**
   * The directory that `metalraft bundle` built from this machine. The replica then runs only bundles, and each command
   * with the bundle that was active at its log index. So new code deploys by a rolling restart. Ignored with
   * `development`.
   */
  readonly bundle?: string | undefined;
  /** In place of `members`: the address of any member of a running cluster. With `network` or `transport`, give its id too. */
  readonly join?: string | Member | undefined;
  /**
   * A backup file to initialize a new cluster from. Pass the same file to all initial members. Ignored on later starts.
   */
  readonly restore?: string | undefined;
  /** Without `members`: the address at which other members reach this one. With `join`, the default is a free port, which the replica keeps. */
  readonly address?: string | undefined;
  /** The address to listen on, such as "0.0.0.0:7001". Default: this member's address. */
  readonly listen?: string | undefined;
  /**
   * Turns on TLS between the members, and keeps all others out. Generate it with `openssl rand -hex 32`, and give it
   * to every member. A replica that runs alone ignores it.
   */
  readonly secret?: string | undefined;
  /** In place of `secret`: a directory that `metalraft certs` wrote, or `{ ca, cert, key }` as file names or PEM. */
  readonly tls?: string | CredentialFiles<Pem> | CredentialSource | undefined;
  /** The step that this member has reached, while a running cluster turns TLS on. Default "require". */
  readonly tlsMode?: TlsMode | undefined;
  /**
   * Allows listening beyond loopback without TLS. Anyone who reaches the port can then join, and read and change
   * everything. Default: the variable METALRAFT_INSECURE.
   */
  readonly insecure?: boolean | undefined;
  /** Connects replicas within one process, instead of over TCP. Their addresses can then be any unique strings. */
  readonly network?: MemoryNetwork | undefined;
  /** Creates a custom transport to use instead of TCP. */
  readonly transport?: ((node: { readonly id: NodeId; readonly cluster: bigint }) => Transport) | undefined;
  /**
   * How long to wait at startup, in ms, if another process has locked the data directory, as under `pm2 reload`.
   * Default 0. A process in another container or on another host is always awaited for a minute.
   */
  readonly lockTimeout?: number | undefined;
  /** A "notice" listener that also receives the notices emitted during startup. */
  readonly onNotice?: ((notice: ReplicaNotice) => void) | undefined;
}

/** The options after their checks. */
type CheckedOptions = ReplicaOptions<PemInput> & { readonly data?: string | undefined };

/** The parts that connect a replica. */
export type Connection = Pick<
  ReplicaParts,
  "transport" | "members" | "join" | "standalone" | "needsDirectory" | "credentials"
> & {
  /** Called when the replica has stopped, or has failed to start. */
  stopMonitors?(): void;
};

export interface ConnectionRequest {
  readonly machine: Machine;
  readonly id: NodeId;
  readonly members: readonly Member[];
  readonly options: CheckedOptions;
  readonly record: ReplicaRecord;
  readonly events: Events;
}

/** The parts that only some JavaScript runtimes have. */
export interface Platform extends Pick<ReplicaParts, "writeBackup"> {
  openData(
    directory: string,
    machine: Machine,
    id: NodeId,
    options: ReplicaOptions<PemInput>,
    events: Events,
  ): Promise<ReplicaData>;
  /** The full path of a directory. The program may change its working directory later. */
  locate?(directory: string): string;
  /** Runs a start on a data directory, and registers its replica there. See open-directories.ts. */
  startIn?(directory: string, takesOver: boolean, start: () => Promise<Replica>): Promise<Replica>;
  /** Checks a backup that the directory will need, before anything is written. */
  prepareRestore?(file: string, machine: Machine, directory: string | undefined): ReplicaParts["restore"];
  /** Checks a bundle, before anything is written. */
  prepareBundle?(directory: string, machine: Machine): Promise<OpenBundles>;
  /** Says why a machine needs a bundle. A platform without bundles does without the parser that this takes. */
  findUnpinnedCommand?(machine: Machine): string | undefined;
  openWatchdog?(limitMs: number, directory: string | undefined): ReplicaParts["watchdog"];
  connect(request: ConnectionRequest): Promise<Connection>;
}

/** The options that become parts of the replica as they are. The compiler demands each new one here. */
const SETTINGS = Object.keys({
  development: 0,
  replaces: 0,
  timeout: 0,
  maxPending: 0,
  keys: 0,
  capacity: 0,
  snapshot: 0,
  compare: 0,
  stallTimeout: 0,
  signal: 0,
  core: 0,
  observer: 0,
} satisfies Record<keyof ReplicaSettings, 0>) as (keyof ReplicaSettings)[];

const OPTIONS = Object.keys({
  id: 0,
  data: 0,
  bundle: 0,
  lockTimeout: 0,
  members: 0,
  join: 0,
  restore: 0,
  address: 0,
  listen: 0,
  secret: 0,
  tls: 0,
  tlsMode: 0,
  insecure: 0,
  network: 0,
  transport: 0,
  onNotice: 0,
} satisfies Record<Exclude<keyof ReplicaOptions, keyof ReplicaSettings>, 0>).concat(SETTINGS);

export async function startOn(platform: Platform, machine: Machine, given: ReplicaOptions<PemInput>): Promise<Replica> {
  expectMachine("the first argument of startReplica", machine);
  checkOptions(given);
  // A spread would lose getters and inherited options.
  const options: CheckedOptions = {
    ...Object.fromEntries(OPTIONS.map((name) => [name, Reflect.get(given, name)])),
    data: given.data ? (platform.locate?.(given.data) ?? given.data) : undefined,
    transport: given.transport?.bind(given),
  };
  const { data, development = false, id = 1, join } = options;
  const members = membersOf(id, options);
  if (development && (members.length > 1 || join !== undefined)) throw notAloneError();
  const isRepeated = data !== undefined || members.length > 1 || (join ?? options.address) !== undefined;
  // In development, the bundle does not run, but it shows that one will in production.
  const unpinned =
    (isRepeated || development) && options.bundle === undefined && platform.findUnpinnedCommand?.(machine);
  if (unpinned) throw new TypeError(unpinned);
  const waitsForDisk = data !== undefined && members.length === 1;
  await checkTimers(waitsForDisk ? [...TICK_TIMERS, "setTimeout"] : TICK_TIMERS);
  // The replica outlives a request that starts it.
  const start = () => SHARED_CONTEXT.runInAsyncScope(() => assemble(platform, machine, members, options));
  return data === undefined || platform.startIn === undefined ? start() : platform.startIn(data, development, start);
}

async function assemble(
  platform: Platform,
  program: Machine,
  members: Member[],
  options: CheckedOptions,
): Promise<Replica> {
  const { data, id = 1, onNotice, stallTimeout = STALL_MS } = options;
  const events = new Events();
  if (onNotice !== undefined) events.on("notice", onNotice);
  const restore = restoreOf(platform, program, options);
  const openBundles = await bundleOf(platform, program, options);
  const parts =
    data === undefined ? dataInMemory(program, id) : await platform.openData(data, program, id, options, events);
  const watchdog = platform.openWatchdog?.(stallTimeout, data);
  const skipValues = readSkipValues();
  for (const note of watchdog?.lastNotes ?? [])
    if (!isRemedyApplied(note, skipValues))
      events.notice({ kind: "handler-interrupted", message: `on member ${id}, ${note}` });
  const watching = { events, runtime: PROCESS_RUNTIME, stallTimeout, watchdog };
  const release = (error: unknown): never => {
    watchdog?.close();
    parts.release?.();
    throw error;
  };
  const { machine = program, bundles } = (await openBundles?.(data).catch(release)) ?? {};
  const directory = async () => parts.directory?.();
  const mayFound = !parts.record.facts.hasLog && restore === undefined && options.join === undefined;
  if (mayFound && members.length > 1 && machine.isDurable && !machine.digest && options.compare !== "never")
    release(new TypeError(describeMissingDigest(machine)));
  if (bundles !== undefined && mayFound)
    await watchInitial(machine, watching, () => tryInitial(machine, directory)).catch(release);
  // A new cluster gets its schema from `initial`, which the program may expect to run only once.
  const versions = mayFound ? "strict" : "guarded";
  const schemas = await watchInitial(machine, watching, () => ExpectedSchemas.read(machine, directory, versions));
  const request = { machine, id, members, options, record: parts.record, events };
  const connect = async () => connectInProcess(request) ?? platform.connect(request);
  const connection = await connect().catch(release);
  const settings: ReplicaSettings = Object.fromEntries(SETTINGS.map((name) => [name, options[name]]));
  return openReplica(machine, {
    ...parts,
    ...connection,
    ...settings,
    tlsMode: options.tlsMode,
    id,
    events,
    bundles,
    schemas,
    restore,
    writeBackup: platform.writeBackup,
    watchdog,
    skipValues,
    release() {
      watchdog?.close();
      connection.stopMonitors?.();
      parts.release?.();
    },
    timers: new RealTimers(),
    runtime: { ...PROCESS_RUNTIME, random: secureRandom },
  }).catch((error: unknown) => {
    throw error instanceof OtherMembersError ? new RangeError(describeRefusal(id, error.stored, options)) : error;
  });
}

/** The values of METALRAFT_SKIP, without quotes. Empty if Deno forbids the variable, and in a browser. */
function readSkipValues(): string[] {
  try {
    return process.env[SKIP_VARIABLE]?.match(/[^\s,"']+/g) ?? [];
  } catch {
    return [];
  }
}

/** Tries a bundle's `initial` first. The log names the founding bundle, so a correction would come too late. */
async function tryInitial(machine: Machine, directory: () => Promise<string | undefined>): Promise<void> {
  const { isEarlierBundle = false, withPin = (_, call) => call() } = machine;
  const rules = rulesOf(NEWEST_CLUSTER_VERSION, isEarlierBundle);
  const pin = new Pin("", { index: 0, seedLow: 0, seedHigh: 0, time: Date.now() }, rules, "initial");
  try {
    await withPin(pin, () => {
      if (machine.isDurable !== true) return machine.initial?.(undefined);
      // The pin holds for `initial`, but not for `open`.
      pin.isInUse = false;
      return machine.initialColumns?.(directory, () => {
        pin.isInUse = true;
      });
    });
  } catch (cause) {
    const hint = "Correct it, or add the files that it reads with --include, and build the bundle again";
    throw new Error(`initial() of bundle ${machine.bundle} fails: ${describeError(cause)}. ${hint}`, { cause });
  } finally {
    pin.isInUse = false;
  }
}

function bundleOf(
  { prepareBundle }: Platform,
  machine: Machine,
  { bundle, development }: ReplicaOptions<PemInput>,
): Promise<OpenBundles> | undefined {
  if (bundle === undefined || development === true) return undefined;
  if (prepareBundle === undefined) throw new TypeError("bundle needs files: use it in Node, Bun or Deno");
  return prepareBundle(bundle, machine);
}

function restoreOf(
  { prepareRestore }: Platform,
  machine: Machine,
  { data, join, restore }: CheckedOptions,
): ReplicaParts["restore"] {
  if (restore === undefined) return undefined;
  if (join !== undefined) throw new TypeError("restore creates a cluster, and join enters one: give only one of them");
  if (prepareRestore === undefined) throw new TypeError("restore needs files: use it in Node, Bun or Deno");
  return prepareRestore(restore, machine, data);
}

export function dataInMemory(machine: Machine, id: NodeId): ReplicaData {
  const record = new ReplicaRecord(undefined, fullNameOf(machine), id);
  return { storage: new MemoryStorage(), snapshots: new MemorySnapshotStore(), record };
}

/** Connects a replica without TCP: alone, or by the options `network` or `transport`. Undefined if it needs TCP. */
function connectInProcess({ id, machine, members, options }: ConnectionRequest): Connection | undefined {
  const { address, join, listen, network, secret, tls } = options;
  if (network === undefined && options.transport === undefined) {
    if (options.members !== undefined || join !== undefined || address !== undefined) return undefined;
    if (listen !== undefined || tls !== undefined)
      throw new TypeError("listen and tls need an address: give members, join or address");
  } else if ((listen ?? secret ?? tls) !== undefined || (network !== undefined && options.transport !== undefined)) {
    throw new TypeError(
      "network and transport each take the place of TCP: give only one of them, and none of listen, secret and tls",
    );
  }
  if (typeof join === "string")
    throw new TypeError("with network or transport, join needs the member's id: give { id, address }");
  const transport =
    options.transport?.({ id, cluster: clusterOf(machine) }) ?? new MemoryTransport(network ?? new MemoryNetwork(), id);
  if (join === undefined) return { transport, members, standalone: (network ?? options.transport) === undefined };
  return { transport, members, join: { address: address ?? "", contact: async () => join } };
}

function checkOptions(options: ReplicaOptions<PemInput>): void {
  expectObject("the options object of a replica", options);
  expectKnownFields("the options object of a replica", options, OPTIONS);
  const { id, join, maxPending, members } = options;
  if (id !== undefined) expectNodeId("id", id);
  else if (members !== undefined || join !== undefined)
    throw new TypeError("id is missing: a member of a cluster needs one");
  for (const name of ["bundle", "address", "listen", "restore"] as const)
    if (options[name] !== undefined) expectText(name, options[name]);
  if (typeof join === "object" && join !== null) {
    expectNodeId("join.id", join.id);
    expectKnownOptions("join", join, ["id", "address"]);
  } else if (join !== undefined) expectText("join", join);
  if (members !== undefined && join !== undefined) {
    throw new TypeError(
      'the option "members" creates a cluster, and "join" enters an existing one: set only one of them. ' +
        `With "join", put this member's own address in "address"`,
    );
  }
  if (options.replaces !== undefined) {
    expectNodeId("replaces", options.replaces);
    if (join === undefined) throw new TypeError("replaces needs join: give the address of any running member");
    if (options.replaces === id)
      throw new RangeError(`member ${id} cannot replace itself: give the new member an id that was never used`);
  }
  for (const name of ["capacity", "snapshot"] as const)
    if (options[name] !== undefined) expectObject(name, options[name]);
  if (options.network !== undefined) expectObject("network", options.network, ["attach", "carry"]);
  if (maxPending !== undefined) expectWhole("maxPending", maxPending, 1, Number.MAX_SAFE_INTEGER);
  if (options.stallTimeout !== undefined) expectWhole("stallTimeout", options.stallTimeout, 100, 2 ** 31 - 1);
  if (options.lockTimeout !== undefined) expectWhole("lockTimeout", options.lockTimeout, 0, Number.MAX_SAFE_INTEGER);
  if (options.development !== undefined && typeof options.development !== "boolean")
    throw new TypeError(`development is ${kindOf(options.development)}: give true or false`);
  expectFunction("transport", options.transport);
  expectFunction("onNotice", options.onNotice);
  if (options.compare !== undefined && !COMPARE_MODES.includes(options.compare))
    throw new TypeError(`compare is ${kindOf(options.compare)}: give "periodic", "snapshot" or "never"`);
  checkTimeout(options.timeout);
  checkSignal(options.signal);
  checkKeySettings(options.keys);
  const hasAddress = (members ?? join ?? options.address) !== undefined;
  checkDataOption(options, hasAddress && (options.network ?? options.transport) === undefined);
}

export function checkKeySettings(keys: KeySettings = {}): void {
  expectObject("keys", keys);
  expectKnownFields("keys", keys, ["lifetime", "maxBytes"]);
  if (keys.lifetime !== undefined) expectWhole("keys.lifetime", keys.lifetime, 1, Number.MAX_SAFE_INTEGER);
  if (keys.maxBytes !== undefined) expectWhole("keys.maxBytes", keys.maxBytes, BYTES_PER_KEY, 2 ** 30);
}

/** The members that the cluster starts with. */
function membersOf(id: NodeId, { address, members }: ReplicaOptions<PemInput>): Member[] {
  if (members === undefined) return [{ id, address: address ?? "" }];
  if (Object.prototype.toString.call(members) !== "[object Object]") {
    throw new TypeError(
      `members is ${kindOf(members)}: give the addresses by id, as { 1: "10.0.0.1:7001", 2: "10.0.0.2:7001" }`,
    );
  }
  const list = Object.entries(members).map(([key, text]) => {
    expectNodeId("an id in members", /^[1-9]\d*$/.test(key) ? Number(key) : key);
    expectText(`members[${key}]`, text);
    return { id: Number(key), address: text };
  });
  const own = members[id];
  if (own === undefined)
    throw new RangeError(`member ${id} is not in members: list it there, or give join to add it to a running cluster`);
  if (address !== undefined && address !== own)
    throw new TypeError(`address is ${address}, and members says ${own}: to listen elsewhere, give listen`);
  const twice = list.find((member, at) => list.findIndex((other) => other.address === member.address) !== at);
  if (twice !== undefined) throw new RangeError(`two members have the address ${twice.address}: give each its own`);
  return list;
}
