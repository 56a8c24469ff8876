/** The UDP transport's options, with their limits and defaults, and its counters. */

import { kindOfSecret } from "../../base/checks.js";
import { expectKnownOptions } from "../../base/warning.js";
import { Header } from "../../core/abi.js";
import { type NodeId, TransportError } from "../../traits/transport.js";
import { MAX_PORT } from "../address.js";
import { checkSocket } from "../check-socket.js";
import { expectProtected } from "../exposure.js";
import type { Notice } from "../notice.js";
import type { KeySource } from "./aead/keys.js";
import type { BoardIdentityOptions } from "./identity.js";
import { MAX_UDP_MESSAGE_BYTES } from "./udp-frame.js";

/** The machine that a node runs, and the one that it has for its next switch. */
export interface MachineNames {
  readonly name: string;
  readonly next: string | undefined;
}

/** The times in a hello, in ms: the cluster's own clock, and the sender's date. Each is 0 if it is unknown. */
export interface HelloTimes {
  readonly clock: number;
  readonly date: number;
  /** Whether no timer can have ended unnoticed in a power cut, and whether the clock stems from the date. */
  readonly isSettled?: boolean;
  readonly isDate?: boolean;
}

/**
 * A peer's cluster, by the two identities. "unfounded": the peer has no final one. "founded": only the peer has one, so this node
 * may be about to join it.
 */
export type PeerStanding = "foreign" | "unfounded" | "founded" | "same-cluster";

/** The part of a hello that serves deployments. */
export interface HelloFiles {
  show(): Uint8Array;
  /** @returns whether the older of the two nodes is about to get the other's file, so that their refusal ends by itself */
  receive(peer: NodeId, files: Uint8Array, standing: PeerStanding): boolean;
}

/** A `.wasm` machine's part in the hellos among boards. */
export interface HelloMachine {
  names(): MachineNames;
  /** Whether this node stamps the time, and so has to repeat its hellos. */
  isTimeSource(): boolean;
  times(): HelloTimes;
  onTimes(peer: NodeId, times: HelloTimes): void;
  /** Whether a message of the core must not go out. */
  withholds?(message: Uint8Array): boolean;
  /** The hello's part about machine files, for deployments. It exists only in a cluster with a key. */
  readonly files?: HelloFiles | undefined;
}

/** The options of `UdpTransport`: the node's identity, its socket, and the cluster's keys. */
export interface UdpTransportOptions {
  /** This node's id, 1 to 4294967295. */
  readonly id: NodeId;
  /** The cluster's id, an unsigned 64-bit number; messages of another cluster are dropped. */
  readonly cluster: bigint;
  /** Name or address of the interface to listen on, an IPv6 address without brackets. "0.0.0.0" or "::" for all. */
  readonly host: string;
  /** Port to listen on, 0 to 65535; at 0 the system chooses one, see {@link UdpTransport.address}. */
  readonly port: number;
  /** The longest message sent or taken, in bytes. Set it to the core's message size. Default: what a datagram holds. */
  readonly maxMessageBytes?: number;
  /** The maximum bytes that may wait for the network. More would be outdated on arrival. Default 1 MiB. */
  readonly maxQueueBytes?: number;
  /** The minimum ms between two notices of one kind about one peer, to keep the log short. 0 reports all. */
  readonly noticeIntervalMs?: number;
  /** ms before a name that could not be found is looked up again. Default 2000. */
  readonly lookupIntervalMs?: number;
  /** Keys with which datagrams are encrypted and authenticated: all members have them. Needed beyond loopback. */
  readonly keys?: KeySource | undefined;
  /** Allows a socket beyond loopback without `keys`, so that anyone who reaches it can command the node. Default: METALRAFT_INSECURE. */
  readonly insecure?: boolean | undefined;
  /** With `keys`: whether to exchange unencrypted datagrams with members that have no key yet. Default false. */
  readonly unsealedToo?: boolean | undefined;
  /** The name of the boards' own machine. Only peers with the same one are admitted. Default: the key-value store. */
  readonly machine?: string | undefined;
  /** Replaces `machine` for a `.wasm` machine, which has a clock, and may switch to another while the node runs. */
  readonly wasmMachine?: HelloMachine | undefined;
  /** Keeps the identity of the cluster, and refuses peers that were bootstrapped apart. Without it, the node keeps none. */
  readonly identity?: BoardIdentityOptions | undefined;
  /** Receives the notices for an operator. May be called from inside `send` and must not throw. */
  readonly onNotice?: (notice: Notice) => void;
}

/** Counts since the transport was made. They only rise. */
export interface UdpStats {
  /** Messages handed to the node. */
  messagesIn: number;
  /** Messages handed to the socket. */
  messagesOut: number;
  /** Bytes of datagrams received, those dropped included. */
  bytesIn: number;
  /** Bytes of datagrams handed to the socket. */
  bytesOut: number;
  /** Messages not sent: peer's name not found, too long, too many waiting, refused by the system. */
  dropped: number;
  /** Datagrams dropped because they are no frame, damaged, or too long. */
  badFrames: number;
  /** Messages dropped because they are of another cluster or for another node. */
  refused: number;
}

export function emptyUdpStats(): UdpStats {
  return { messagesIn: 0, messagesOut: 0, bytesIn: 0, bytesOut: 0, dropped: 0, badFrames: 0, refused: 0 };
}

/** The options with their defaults. */
export type UdpLimits = Required<
  Omit<UdpTransportOptions, "onNotice" | "keys" | "insecure" | "machine" | "wasmMachine" | "unsealedToo" | "identity">
>;

const MAX_NODE_ID = 0xffffffff;
const DEFAULTS = {
  maxMessageBytes: MAX_UDP_MESSAGE_BYTES,
  maxQueueBytes: 1 << 20,
  noticeIntervalMs: 10_000,
  lookupIntervalMs: 2000,
};

/**
 * The given options, and the defaults of the others.
 * @throws TransportError that names an option out of its range, or if the socket would be open to the network.
 */
export function resolveUdpOptions({
  keys,
  insecure,
  identity,
  onNotice: _onNotice,
  unsealedToo = false,
  machine: _machine,
  wasmMachine: _wasmMachine,
  ...given
}: UdpTransportOptions): UdpLimits {
  const names = [
    "id",
    "cluster",
    "host",
    "port",
    "keys",
    "insecure",
    "unsealedToo",
    "machine",
    "wasmMachine",
    "identity",
    "onNotice",
  ];
  expectKnownOptions("UdpTransport", given, [...names, ...Object.keys(DEFAULTS)]);
  const options = { ...DEFAULTS, ...given };
  const ranges = [
    ["id", 1, MAX_NODE_ID],
    ["port", 0, MAX_PORT],
    ["maxMessageBytes", Header.size, MAX_UDP_MESSAGE_BYTES],
    ["maxQueueBytes", 1, 0x7fffffff],
    ["noticeIntervalMs", 0, 0x7fffffff],
    ["lookupIntervalMs", 1, 0x7fffffff],
  ] as const;
  for (const [name, min, max] of ranges) {
    const value = options[name];
    if (!Number.isInteger(value) || value < min || value > max) {
      throw new TransportError(`${name} is ${value}: give a whole number from ${min} to ${max}`);
    }
  }
  checkSocket(options);
  if (keys !== undefined && !Array.isArray(keys?.current)) {
    throw new TransportError(`keys is ${kindOfSecret(keys)}: give new KeyFile(...), with the name of the file`);
  }
  if (typeof unsealedToo !== "boolean")
    throw new TransportError(`unsealedToo is ${kindOfSecret(unsealedToo)}: give true or false`);
  const remedy = "give the cluster's key with keys, keyFile or --datagram-key";
  expectProtected(options, { isProtected: keys !== undefined, insecure, remedy });
  if (
    identity !== undefined &&
    (typeof identity?.node !== "function" || typeof identity.store?.keepBoardIdentity !== "function")
  ) {
    throw new TransportError(
      "identity is incomplete: give { node: () => node, store: new BoardIdentityFile(directory) }",
    );
  }
  return options;
}
