/**
 * The file `users` in a node's folder, which is there while the cluster has users. So a node that starts again lets nobody in before it
 * has learned who they are.
 */

import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { UsersMemory } from "../auth/unknown-rules.js";

const TEXT = "This cluster has users: until this node knows them again, it lets nobody in.\n";

export class UsersFile implements UsersMemory {
  readonly #file: string;
  #hasUsers: boolean;

  /** @param onProblem the file could not be written, or removed */
  constructor(
    folder: string,
    private readonly onProblem: (error: unknown) => void,
  ) {
    this.#file = join(folder, "users");
    this.#hasUsers = existsSync(this.#file);
  }

  get hasUsers(): boolean {
    return this.#hasUsers;
  }

  keep(hasUsers: boolean): void {
    if (hasUsers === this.#hasUsers) return;
    this.#hasUsers = hasUsers;
    try {
      if (hasUsers) writeFileSync(this.#file, TEXT, { mode: 0o600 });
      else rmSync(this.#file, { force: true });
    } catch (error) {
      this.onProblem(error);
    }
  }
}
