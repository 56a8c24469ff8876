/** Damage to a chosen entry of a stopped member's log. */

import type { Rng } from "../kernel/rng.js";
import type { Volume } from "./volume.js";

/** Damage hits one of this many last matching entries, because a snapshot covers most others. */
const RECENT_MATCHES = 8;

/**
 * Flips a bit in a log entry that contains these bytes.
 * @returns whether the log has such an entry
 */
export function damageEntry(volume: Volume, directory: string, pattern: Uint8Array, random: Rng): boolean {
  volume.settle();
  const sites = [...volume.names].flatMap(([name, inode]) => {
    const bytes = Buffer.from(name.startsWith(`${directory}/`) && name.endsWith(".log") ? inode.durable.bytes : []);
    const found = [];
    for (let at = bytes.indexOf(pattern); at >= 0; at = bytes.indexOf(pattern, at + 1)) found.push({ inode, at });
    return found;
  });
  const site = sites.at(-1 - random.below(Math.min(RECENT_MATCHES, Math.max(1, sites.length))));
  const before = pattern.slice(0, 1);
  site?.inode.rot({ at: site.at, before, bytes: before.map((byte) => byte ^ 1) });
  return site !== undefined;
}
