/** The types that the parts of a world of group hosts share. */

import type { CoreModule } from "../../../host/core/module.js";
import type { GroupHost } from "../../../host/groups/host.js";
import type { EntryPosition } from "../../../host/traits/machine.js";
import type { Volume } from "../disk/volume.js";
import type { World } from "../kernel/world.js";
import type { NodeSettings } from "../nodes/settings.js";
import type { GroupRecord } from "./group-record.js";

export interface GroupSettings extends NodeSettings {
  /** The number of groups. Each has a node on every host. */
  readonly groups: number;
  readonly clients: number;
  /** The longest pause of a client, in ms. */
  readonly thinking: number;
}

export interface GroupContext extends World {
  readonly settings: GroupSettings;
  readonly module: CoreModule;
  /** The record of each group, by the group's number. */
  readonly records: readonly GroupRecord[];
}

/** A group host, as the code that damages its disk sees it. */
export interface HostOnDisk {
  readonly id: number;
  readonly volume: Volume;
  /** The host's GroupHost; undefined unless its process has added all groups. */
  readonly running: GroupHost<EntryPosition> | undefined;
}

export function snapshotDirectory(group: number): string {
  return `/snapshots/${group}`;
}
