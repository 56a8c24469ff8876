/**
 * The file `users` in a data directory, which exists while the cluster may have users. A restarted node that finds it lets
 * nobody in before it knows the users again.
 */

import { join } from "node:path";
import { USERS_NAME } from "../../member/directory/node-record.js";
import type { FileSystem } from "../../storage/fs/file-system.js";
import { replaceFile } from "../../storage/fs/replace-file.js";
import { readIfThere } from "../../storage/fs/small-file.js";
import type { UsersMemory } from "../auth/auth-activation.js";

const TEXT = "This cluster has users: until this node knows them again, it lets nobody in.\n";

export class UsersFile implements UsersMemory {
  readonly #file: string;
  #hasUsers: boolean;
  #writing = Promise.resolve();

  /** @param onError called if the file could not be written or removed */
  constructor(
    directory: string,
    private readonly fileSystem: FileSystem,
    private readonly onError: (error: unknown) => void,
  ) {
    this.#file = join(directory, USERS_NAME);
    this.#hasUsers = readIfThere(this.#file, fileSystem) !== undefined;
  }

  get hasUsers(): boolean {
    return this.#hasUsers;
  }

  keep(hasUsers: boolean): void {
    if (hasUsers === this.#hasUsers) return;
    this.#hasUsers = hasUsers;
    const write = () => (hasUsers ? this.#create() : this.fileSystem.remove(this.#file));
    this.#writing = this.#writing.then(write).catch(this.onError);
  }

  record(): Promise<void> {
    this.#hasUsers = true;
    const written = this.#writing.then(() => this.#create());
    this.#writing = written.catch(this.onError);
    return written;
  }

  /** Resolves when the last change has been written. */
  close(): Promise<void> {
    return this.#writing;
  }

  #create(): Promise<void> {
    // Only the name matters, and a process that is killed during the write must leave it.
    this.fileSystem.open(this.#file, "create").close();
    return replaceFile(this.#file, TEXT, this.fileSystem);
  }
}
