/** The kinds of a replica's notices, and the one place that emits them. It decides which of them are repeats, and counts the others by kind. */

import { escapeControls } from "../base/text.js";
import type { StoreNotice } from "../machine/machine.js";
import type { MemberNotice } from "../member/notices.js";
import type { NodeNotice } from "../node/options.js";
import type { NoticeKind } from "../transport/notice.js";

/** The kinds of a replica's notices. docs/guide/troubleshooting.md explains each kind. */
export type ReplicaNoticeKind =
  | NoticeKind
  | (NodeNotice | MemberNotice | StoreNotice)["kind"]
  | "activated"
  | "upgrade-waits"
  | "migration-failed"
  | "leader-stuck"
  | "bundle-refused"
  | "bundle-damaged"
  | "commands-withdrawn"
  | "stray-write"
  | "programs-differ"
  | "sources-differ"
  | "previous-differs"
  | "history-replayed"
  | "not-migrated"
  | "fields-missing"
  | "state-needed"
  | "resynced"
  | "resync-backup"
  | "resync-changed"
  | "schema-differs"
  | "digest-failed"
  | "digest-missing"
  | "clock-ahead"
  | "clock-behind"
  | "time-frozen"
  | "due-stuck"
  | "due-failed"
  | "keys-full"
  | "outbox-failed"
  | "outbox-stuck"
  | "command-failed"
  | "query-failed"
  | "schema-failed"
  | "slow-call"
  | "member-behind"
  | "handler-stalled"
  | "handler-interrupted"
  | "command-interrupted"
  | "command-skipped"
  | "skip-differs"
  | "skip-ignored"
  | "responses-failed"
  | "credentials-refused"
  | "certificates-end"
  | "certificates-renewed"
  | "loopback-address"
  | "request-failed"
  | "authorize-failed"
  | "error-masked"
  | "live-queries-refused"
  | "live-queries-behind"
  | "tags-failed"
  | "restore-ignored";

/** A report for the operator. Match it by its `kind`, and log its `message`. */
export interface ReplicaNotice {
  /** The notice's kind. Releases add kinds; with `kind as ReplicaNoticeKind`, the compiler refuses an unknown one. */
  readonly kind: ReplicaNoticeKind | (string & {});
  readonly message: string;
}

/** A notice whose kind this release knows. */
export interface KnownNotice extends ReplicaNotice {
  readonly kind: ReplicaNoticeKind;
  /** The frames of a stack trace. Each becomes a line of the message. */
  readonly frames?: readonly string[];
}

/** The shortest time between two throttled notices on one topic. */
const THROTTLE_MS = 60_000;

export class Notices {
  /** The number of notices since the start, by kind. Metrics read this, as a listener would turn off warnings. */
  readonly counts = new Map<string, number>();
  /** By topic, the identity of the problem that was reported last. */
  readonly #problems = new Map<string, string>();
  /** By topic, the time of the last notice, and the number of cases since then. */
  readonly #throttles = new Map<string, { readonly time: number; withheld: number }>();

  constructor(private readonly deliver: (notice: ReplicaNotice) => void) {}

  /** Emits a notice. Its message is escaped, as a caller's text must not forge a log line or control a terminal. */
  emit({ frames = [], ...notice }: KnownNotice): void {
    this.counts.set(notice.kind, (this.counts.get(notice.kind) ?? 0) + 1);
    this.deliver({ ...notice, message: [notice.message, ...frames].map(escapeControls).join("\n    ") });
  }

  /** Emits only the first notice on a topic, until {@link clear} is called. */
  once(notice: KnownNotice, topic = notice.message): void {
    if (!this.#problems.has(topic)) this.onChange(topic, notice);
  }

  /** Emits a notice if its message is not the last one on its topic. An undefined notice says that the problem has ended. */
  onChange(topic: string, notice: KnownNotice | undefined): void {
    if (notice === undefined) this.clear(topic);
    else if (this.#problems.get(topic) !== notice.message) {
      this.#problems.set(topic, notice.message);
      this.emit(notice);
    }
  }

  /** Notes that a topic's problem has ended, so that the next notice on it is emitted. */
  clear(topic: string): void {
    this.#problems.delete(topic);
  }

  /**
   * Emits at most one notice a minute on a topic, and adds the number of those that it has withheld.
   * @param now the monotonic time, in ms
   */
  throttled(topic: string, now: number, describe: () => KnownNotice): void {
    const last = this.#throttles.get(topic);
    if (last !== undefined && now - last.time < THROTTLE_MS) {
      last.withheld++;
      return;
    }
    this.#throttles.set(topic, { time: now, withheld: 0 });
    const notice = describe();
    const more = last === undefined || last.withheld === 0 ? "" : ` (and ${last.withheld} more since the last notice)`;
    this.emit({ ...notice, message: notice.message + more });
  }
}
