/** The pods of a StatefulSet: what they are called, where they listen, and how many there are to be. */

import { UsageError } from "../../base/usage-error.js";
import { formatMemberAddress, MAX_ADDRESS_BYTES } from "../../port/cluster/member-address.js";
import { formatAddress, parseAddress, type SocketAddress } from "../../transport/address.js";
import type { MemberSpec } from "../lifecycle/cluster-spec.js";

const POD_NAME = /^(.+)-(\d{1,5})$/;
/** The placeholder for a pod's ordinal in the pattern of host names. */
export const NUMBER = "{n}";
/** The election priority of pod 0. A rolling update replaces low ordinals last, so leadership seldom moves. */
const HIGHEST_PRIORITY = 100;

export interface StatefulSetOptions {
  /** This pod's name, such as metalraft-0. */
  readonly pod: string;
  /** The pods' host names, with {@link NUMBER} for the number of the pod. */
  readonly host: string;
  readonly raftPort: number;
  readonly httpPort: number;
}

/** Where a pod is, as the cluster's members know it. */
export interface PodAddress {
  readonly raft: string;
  readonly http: string;
}

export class StatefulSet {
  readonly name: string;
  /** This pod's ordinal in the StatefulSet. */
  readonly ordinal: number;
  readonly #options: StatefulSetOptions;

  /** @throws {UsageError} when the name is not that of a pod of a StatefulSet */
  constructor(options: StatefulSetOptions) {
    const [, name, ordinal] = POD_NAME.exec(options.pod) ?? [];
    if (name === undefined) {
      throw new UsageError(
        `"${options.pod}" is not the name of a StatefulSet's pod, such as metalraft-0: run this in one, or give --pod`,
      );
    }
    if (options.host.split(NUMBER).length !== 2) {
      throw new UsageError(`--host "${options.host}" has to hold ${NUMBER} once, for a pod's number`);
    }
    this.name = name;
    this.ordinal = Number(ordinal);
    this.#options = options;
    const length = Buffer.byteLength(formatMemberAddress(this.addressOf(this.ordinal)));
    if (length <= MAX_ADDRESS_BYTES) return;
    throw new UsageError(
      `--host "${options.host}" is too long: with both ports, the address of a pod has ${length} bytes, and ${MAX_ADDRESS_BYTES} is the most`,
    );
  }

  addressOf(ordinal: number): PodAddress {
    const { host, httpPort, raftPort } = this.#options;
    const own = host.replace(NUMBER, String(ordinal));
    return { raft: formatAddress(own, raftPort), http: formatAddress(own, httpPort) };
  }

  /** The ordinal of the pod with this Raft address; undefined if it is no pod of this StatefulSet. */
  ordinalOf(raft: string): number | undefined {
    const [before = "", after = ""] = this.#options.host.split(NUMBER);
    const host = raft.slice(0, raft.lastIndexOf(":"));
    if (!host.startsWith(before) || !host.endsWith(after)) return undefined;
    const number = host.slice(before.length, host.length - after.length);
    return /^\d{1,5}$/.test(number) ? Number(number) : undefined;
  }

  /** This pod as the member with an id. */
  member(id: number): MemberSpec & PodAddress {
    const priority = Math.max(0, HIGHEST_PRIORITY - this.ordinal);
    return { id, ...this.addressOf(this.ordinal), witness: false, priority };
  }

  /** The HTTP addresses of the other pods. A `replicas` that excludes this pod is raised to include it. */
  others(replicas: number): SocketAddress[] {
    const ordinals = Array.from({ length: Math.max(replicas, this.ordinal + 1) }, (_, ordinal) => ordinal);
    return ordinals.filter((one) => one !== this.ordinal).map((one) => parseAddress(this.addressOf(one).http));
  }

  /** Whether a pod has to leave the cluster for good. With no replicas at all the cluster pauses, and keeps its members. */
  isSurplus(ordinal: number, replicas: number): boolean {
    return replicas > 0 && ordinal >= replicas;
  }

  /** Whether the member with this Raft address is a pod that has to leave the cluster for good. */
  hasSurplus(raft: string, replicas: number): boolean {
    return this.isSurplus(this.ordinalOf(raft) ?? -1, replicas);
  }
}
