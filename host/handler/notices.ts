/** Notices that any caller can cause. */

import type { KnownNotice } from "../replica/notices.js";
import type { CallTarget } from "./call-target.js";

const INTERVAL_MS = 10_000;
/** The most topics that are told apart, because a caller may choose an error's code. */
const MAX_TOPICS = 100;

export type Notify = (notice: KnownNotice, topic?: string) => void;

/** Returns a function that passes on at most one notice on each topic in ten seconds. By default, that is its kind. */
export function rateLimited(target: Pick<CallTarget, "notice" | "runtime">): Notify {
  const quietUntil = new Map<string, number>();
  return (notice, given = notice.kind) => {
    const now = target.runtime.now();
    for (const [each, until] of quietUntil) if (until <= now) quietUntil.delete(each);
    const topic = quietUntil.size < MAX_TOPICS ? given : notice.kind;
    if (quietUntil.has(topic)) return;
    quietUntil.set(topic, now + INTERVAL_MS);
    target.notice(notice);
  };
}
