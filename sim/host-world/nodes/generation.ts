/**
 * A cluster as its clients know it, from its creation until its majority is lost for good. A cluster that is recovered
 * from a remaining node is another one, whatever its name. It begins with that node's data, and promises nothing about
 * the rest.
 */

import { encodeConfiguration, type MemberInfo } from "../../../host/core/configuration.js";
import { addressOf } from "../kernel/network.js";
import type { AppliedLog } from "./applied-log.js";

/** The id of the first cluster. */
const FIRST_CLUSTER = 0x4d52n;

/** The data with which a cluster begins. */
export interface Beginning {
  /** The index up to which the previous cluster's applied entries are kept. */
  readonly kept: number;
  /** Index of the last entry that counts as committed. Clients were told nothing about the entries after `kept`, or
   * even that they were lost. */
  readonly last: number;
}

const NOTHING: Beginning = { kept: 0, last: 0 };

export class Generation {
  readonly cluster: bigint;
  /** The members with which the cluster was created. */
  readonly initialMembers: readonly MemberInfo[];
  /** The voters once all membership changes are complete. */
  members: readonly number[];
  readonly #leaders = new Map<number, number>();

  /**
   * @param number of cluster names used before this one
   * @param applications what is applied in it, including its initial data
   */
  constructor(
    readonly number: number,
    members: readonly number[],
    readonly applications: AppliedLog,
    readonly beginning = NOTHING,
  ) {
    this.cluster = FIRST_CLUSTER + BigInt(number);
    this.members = members;
    this.initialMembers = members.map((id) => ({ id, address: addressOf(id) }));
  }

  /** The first configuration in the form that snapshots contain, in base64. */
  get bootstrap(): string {
    return Buffer.from(encodeConfiguration(this.initialMembers)).toString("base64");
  }

  /** Records the leader of a term. Returns "first" if none was known, or else the id of the known one. */
  leads(id: number, term: number): "first" | number {
    const known = this.#leaders.get(term);
    if (known !== undefined) return known;
    this.#leaders.set(term, id);
    return "first";
  }
}
