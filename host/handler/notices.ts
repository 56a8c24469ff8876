/** Notices that any caller can cause. */

import type { KnownNotice } from "../replica/notices.js";
import type { CallTarget } from "./call-target.js";

const INTERVAL_MS = 10_000;

export type Notify = (notice: KnownNotice) => void;

/** Returns a function that passes on at most one notice of each kind in ten seconds. */
export function rateLimited(target: Pick<CallTarget, "notice" | "runtime">): Notify {
  const quietUntil = new Map<string, number>();
  return (notice) => {
    const now = target.runtime.now();
    if (now < (quietUntil.get(notice.kind) ?? now)) return;
    quietUntil.set(notice.kind, now + INTERVAL_MS);
    target.notice(notice);
  };
}
