/**
 * A pod's volume. Each node that the pod was has a folder of its own in it, named by the node's id: a pod whose node was
 * removed from the cluster comes back as a new node, under a new id, and the old folder goes once that one has caught up.
 */

import { randomInt } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { type NodeIdentity, readIdentity, UnfinishedFolderError } from "../../server/lifecycle/data-dir.js";
import { parseAddress, type SocketAddress } from "../../transport/address.js";

/** Ids above those that people give by hand. Drawn at random, none is ever used twice: so no record of them has to survive. */
const FIRST_DRAWN_ID = 1_000_000;
const LAST_ID = 0xffffffff;
const ID = /^[1-9]\d{0,9}$/;

export interface PodNode {
  readonly id: number;
  readonly data: string;
  /** Undefined for a node that has never started. */
  readonly origin: NodeIdentity["origin"] | undefined;
  /** Where the other pods served HTTP when it started last. */
  readonly others: readonly SocketAddress[];
}

/** Undefined also where a backup was being restored when the pod ended: no node has run there, and the pod begins again. */
function identityOf(folder: string): NodeIdentity | undefined {
  try {
    return readIdentity(folder);
  } catch (error) {
    if (error instanceof UnfinishedFolderError) return undefined;
    throw error;
  }
}

export class PodFolder {
  constructor(private readonly volume: string) {}

  /** The newest node that the pod was; undefined on an empty volume. */
  async newest(): Promise<PodNode | undefined> {
    await mkdir(this.volume, { recursive: true });
    const found = this.#ids().flatMap((id) => {
      const data = join(this.volume, String(id));
      const identity = identityOf(data);
      if (identity === undefined) return [];
      const others = identity.start?.join.map(parseAddress) ?? [];
      return [{ id, data, origin: identity.origin, others, since: statSync(data).birthtimeMs }];
    });
    return found.sort((a, b) => b.since - a.since)[0];
  }

  /** A node that never was. */
  draw(): PodNode {
    const id = randomInt(FIRST_DRAWN_ID, LAST_ID);
    return { id, data: join(this.volume, String(id)), origin: undefined, others: [] };
  }

  /** Removes what is left of the nodes that the pod was before. */
  async keepOnly(node: PodNode): Promise<number[]> {
    const others = this.#ids().filter((id) => id !== node.id);
    for (const id of others) await rm(join(this.volume, String(id)), { recursive: true, force: true });
    return others;
  }

  #ids(): number[] {
    return readdirSync(this.volume)
      .filter((name) => ID.test(name))
      .map(Number);
  }
}
