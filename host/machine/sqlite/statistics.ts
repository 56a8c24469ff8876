/**
 * SQLite's statistics choose the indexes, and so the order in which a statement visits rows and gives them ids. All members need the same.
 * ANALYZE in a command gives them that. `PRAGMA optimize` never does, because it goes by the tables that this connection has read.
 * That pragma promises no effect, so it is left out.
 */

import type { StoreNotice } from "../machine.js";
import { mapScript, outline, splitScript } from "./sql-text.js";

// These match an outline.
const OPTIMIZE = /^PRAGMA ([^ ]+ \. )?"?optimize\b|^SELECT .*\bpragma_optimize\b/i;
const ANALYZE = /^ANALYZE\b/i;

/** Like `PRAGMA optimize`, this may return rows and returns none. */
const NO_EFFECT = "PRAGMA table_info('')";

export const IGNORED_OPTIMIZE: StoreNotice = {
  kind: "local-statistics",
  message:
    "PRAGMA optimize is ignored, because it would give each member other statistics: run ANALYZE in a command instead",
};

export function withoutOptimize(script: string): string {
  if (!/optimize/i.test(script)) return script;
  return mapScript(script, (statement) => (OPTIMIZE.test(outline(statement)) ? NO_EFFECT : statement));
}

/**
 * The notice for SQL that has given this member statistics of its own; undefined for any other. It has run in the
 * function that opens the file, before the store could prevent it.
 * @param isOnlyPrepared whether it may be meant for a command
 */
export function statisticsNotice(script: string, isOnlyPrepared: boolean): StoreNotice | undefined {
  const has = (pattern: RegExp) => splitScript(script).some((statement) => pattern.test(outline(statement)));
  if (!has(OPTIMIZE) && (isOnlyPrepared || !has(ANALYZE))) return undefined;
  return {
    kind: "local-statistics",
    message:
      `${has(OPTIMIZE) ? "PRAGMA optimize" : "ANALYZE"} in the function of sqliteStore gives each member other ` +
      "statistics, so the same statement may use other indexes and write different rows. " +
      "Remove it, and run ANALYZE in a command",
  };
}
