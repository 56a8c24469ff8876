/** The file in which a Node member among boards keeps its cluster's identity. Servers keep theirs in node.json. */

import { join } from "node:path";
import { readMirrored, writeMirrored } from "../../storage/fs/mirrored-file.js";
import { readIfThere } from "../../storage/fs/small-file.js";
import { type BoardIdentityStore, MAX_BOARD_IDENTITY } from "../../transport/udp/identity.js";

/**
 * The file `identity.json` in a data directory, with a copy against damage.
 * @example new UdpTransport({ ...options, identity: { node: () => node, store: new BoardIdentityFile("data/4") } });
 */
export class BoardIdentityFile implements BoardIdentityStore {
  readonly #file: string;
  #identity: number;

  /**
   * Reads the file, if there is one.
   * @param directory it must exist by the time the node runs
   * @throws {Error} if the file and its copy are damaged
   */
  constructor(directory: string) {
    this.#file = join(directory, "identity.json");
    const { text } = readMirrored(this.#file, (file) => {
      const bytes = readIfThere(file);
      return bytes && new TextDecoder().decode(bytes);
    });
    this.#identity = text === undefined ? 0 : Number(/"identity":\s*(\d+)\s*[,}]/.exec(text)?.[1]);
    if (this.#identity <= MAX_BOARD_IDENTITY) return;
    throw new Error(`${this.#file} is damaged: delete it, and the member takes its cluster's identity from the leader`);
  }

  get boardIdentity(): number {
    return this.#identity;
  }

  /**
   * Stores the cluster's identity durably.
   * @example await file.keepBoardIdentity(0);
   */
  async keepBoardIdentity(identity: number): Promise<void> {
    await writeMirrored(this.#file, `${JSON.stringify({ identity })}\n`);
    this.#identity = identity;
  }
}
