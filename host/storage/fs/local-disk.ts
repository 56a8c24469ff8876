/** Detects directories on a local disk, whose file systems keep Linux's guarantees. */

import * as fs from "node:fs";

/** Linux's magic numbers of the local file systems: ext4, XFS, Btrfs, F2FS, tmpfs and overlayfs. */
const LOCAL: readonly number[] = [0xef53, 0x58465342, 0x9123683e, 0xf2f52010, 0x01021994, 0x794c7630];

/** Whether a directory is on a local disk; false where that is unknown. */
export function isLocal(directory: string): boolean {
  try {
    return process.platform === "linux" && LOCAL.includes(fs.statfsSync(directory).type);
  } catch {
    return false;
  }
}
