/**
 * SQLite's statistics choose the indexes, and so the order in which a statement visits rows and gives them ids. All members need the same.
 * ANALYZE in a command gives them that. `PRAGMA optimize` never does, because it goes by the tables that this connection has read.
 */

import type { StoreNotice } from "../machine.js";
import { outline, splitScript } from "./sql-text.js";

/** Matches the words without which SQL changes no statistics of SQLite. */
export const MENTIONS_STATISTICS = /\b(ANALYZE|(pragma_)?optimize)\b/i;
// These match an outline.
const OPTIMIZE = /^PRAGMA ([^ ]+ \. )?"?optimize\b|\bpragma_optimize\b/i;
const ANALYZE = /^ANALYZE\b/i;

/** The notice for a script that may give this member statistics of its own; undefined for any other. */
export function statisticsNotice(script: string, isInHandler: boolean): StoreNotice | undefined {
  const has = (pattern: RegExp) => splitScript(script).some((statement) => pattern.test(outline(statement)));
  if (!has(OPTIMIZE) && (isInHandler || !has(ANALYZE))) return undefined;
  return {
    kind: "local-statistics",
    message:
      `${has(OPTIMIZE) ? "PRAGMA optimize" : "ANALYZE outside a command"} gives each member other statistics, so the same ` +
      "statement may use other indexes and write different rows. Remove it, and run ANALYZE in a command",
  };
}
