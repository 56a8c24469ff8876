/** An operator gives a stopped member's directory, or a backup, to the wrong program. Each attempt must be refused, and change no file. */

import { portableCrc32c } from "../../../host/base/portable-crc32c.js";
import { UsageError } from "../../../host/base/usage-error.js";
import type { Machine } from "../../../host/machine/machine.js";
import { defineMachine } from "../../../host/machine/plain.js";
import { openBackup } from "../../../host/member/backup-file.js";
import type { BackupOwner } from "../../../host/member/backup-label.js";
import { StoppedMember } from "../../../host/recovery/stopped-member.js";
import { openDataDirectory } from "../../../host/replica/start/data-directory.js";
import { CheckedFileSystem } from "../../../host/storage/fs/checked-file-system.js";
import type { FileSystem } from "../../../host/storage/fs/file-system.js";
import { FileWriter } from "../../../host/storage/snapshot/writer.js";
import type { EntryPosition } from "../../../host/traits/machine.js";
import { StorageError } from "../../../host/traits/storage.js";
import type { Incarnation } from "../kernel/incarnation.js";
import type { World } from "../kernel/world.js";
import { isSimulated } from "./errors.js";
import type { Volume } from "./volume.js";

/** A machine that no member of a world has. */
export const OTHER_MACHINE = defineMachine({ name: "other", initial: () => ({}), commands: {} }) as Machine;
export const OTHER_ID = 9999;

const BACKUP_NAMES = { directory: "/backups", partial: "/backups/last.part", final: "/backups/last" };

/** Tries mix-ups of a member's directory or backup, and expects refusals. Its methods reject if the disk fails. */
export class MixUps {
  constructor(
    private readonly world: Pick<World, "probe" | "violate">,
    private readonly volume: Volume,
    private readonly process: { readonly incarnation: Incarnation; readonly fileSystem: FileSystem },
  ) {}

  startReplica(directory: string, machine: Machine, id: number): Promise<void> {
    const { fileSystem } = this.process;
    return this.expectRefusal(`a start as member ${id} of machine "${machine.name}"`, () =>
      openDataDirectory(directory, machine, id, { fileSystem }),
    );
  }

  recoverAsAnother(directory: string): Promise<void> {
    const { fileSystem, incarnation } = this.process;
    return this.expectRefusal("a recovery as another member", () => {
      const stopped = new StoppedMember({ id: OTHER_ID, directory, fileSystem, random: () => incarnation.random() });
      return stopped.write([{ id: OTHER_ID }]).finally(() => stopped.release());
    });
  }

  /** Writes a backup, and expects each wrong owner's restore to be refused. Undefined is the key-value server. */
  async restore(
    position: EntryPosition,
    pieces: Iterable<Uint8Array>,
    owners: readonly (BackupOwner | undefined)[],
  ): Promise<void> {
    const { fileSystem } = this.process;
    const writer = new FileWriter(new CheckedFileSystem(fileSystem), BACKUP_NAMES, position, () => undefined);
    for (const piece of pieces) await writer.write(piece);
    await writer.commit();
    for (const owner of owners) {
      const name = owner === undefined ? "a server" : JSON.stringify(owner);
      await this.expectRefusal(`a restore by ${name}`, async () => openBackup(BACKUP_NAMES.final, owner, fileSystem));
    }
  }

  async expectRefusal(action: string, attempt: () => Promise<unknown>): Promise<void> {
    const { world } = this;
    const { incarnation } = this.process;
    const before = this.#checksums();
    try {
      await attempt();
      if (incarnation.alive) world.violate("ownership", `node ${incarnation.id} accepts ${action}`);
    } catch (error) {
      const isRefusal = error instanceof StorageError || error instanceof UsageError;
      if (!incarnation.alive || isSimulated(error) || !isRefusal) throw error;
      if (this.#checksums() === before) world.probe("mix-ups refused");
      else world.violate("ownership", `node ${incarnation.id} changes files before it refuses ${action}`);
    }
  }

  #checksums(): string {
    return [...this.volume.names].map(([name, { cached }]) => `${name} ${portableCrc32c(cached.bytes)}`).join();
  }
}
