/**
 * Keeps out a host that returns without its directory. All of its groups share that directory, so the host is one
 * member of the roster (member/roster.ts), whose peers are the other hosts of all its groups. Its requests travel
 * through any group that it shares with the peer.
 *
 *   phase      the directory                     Raft messages pass
 *   asking     has never taken part              no
 *   admitted   was admitted in this run          only those of peers that have stored its id: a later group may bring
 *                                                a peer that knows another one
 *   running    has taken part before this run    yes
 *   stopped    is refused, or the host stops     no
 */

import { succeeds } from "../base/runtime.js";
import { MemberRecord, NO_FACTS, ROSTER_FILE } from "../member/directory/record.js";
import type { MemberNotice } from "../member/notices.js";
import { type HostView, Roster, type RosterContext } from "../member/roster.js";
import type { Runtime } from "../node/runtime.js";
import { OwnerFile } from "../storage/fs/owner-file.js";
import type { NodeId } from "../traits/transport.js";
import { type PeerRequests, type RequestHandler, RequestKind } from "../transport/requests/peer-requests.js";
import type { GroupGate, GroupTransport } from "./transport.js";
import type { GroupWal } from "./wal/wal.js";

type Phase = "asking" | "admitted" | "running" | "stopped";

export interface HostRosterOptions {
  readonly id: NodeId;
  /** The host's log, which must be open. It fails if the host is refused, and so stops all groups. */
  readonly wal: GroupWal;
  readonly transport: GroupTransport;
  readonly runtime: Runtime & { timeOfDay?(): number };
  readonly now: () => number;
  readonly requestsOf: (group: number) => PeerRequests | undefined;
  readonly notice: (notice: MemberNotice) => void;
}

export class HostRoster implements GroupGate {
  readonly #options: HostRosterOptions;
  readonly #file: OwnerFile;
  readonly #record: MemberRecord;
  readonly #roster: Roster;
  readonly #stop = new AbortController();
  /** The timing of the slowest group. */
  readonly #timing = { electionTimeout: 0, heartbeat: 0 };
  /** The peers whose messages were dropped since they were last asked, each with a group that it runs. */
  readonly #callers = new Map<NodeId, number>();
  #phase: Phase = "asking";
  #describe: RequestHandler | undefined;
  #running: Promise<void> | undefined;

  constructor(options: HostRosterOptions) {
    const { id, notice, now, runtime, transport, wal } = options;
    this.#options = options;
    this.#file = new OwnerFile(wal.expectWritable().directory, wal.fileSystem, ROSTER_FILE);
    this.#record = new MemberRecord(this.#file, NO_FACTS).load();
    const context: RosterContext = Object.assign(this.#timing, {
      id,
      notice,
      record: this.#record,
      signal: this.#stop.signal,
      transport: this,
      runtime: {
        after: (ms: number, task: () => void) => runtime.after(ms, task),
        random: () => runtime.random(),
        timeOfDay: () => runtime.timeOfDay?.() ?? Date.now(),
        now,
      },
      node: {
        members: () => [...new Set([...transport.peers, ...this.#callers.keys()])].map((peer) => ({ id: peer })),
        requests: {
          request: (peer: NodeId, ...request) => this.#requestsTo(peer).request(peer, ...request),
          handle: (_, handler) => {
            this.#describe = handler;
          },
        },
      } satisfies HostView,
    });
    this.#roster = new Roster(
      context,
      { joins: false, hasIdentity: () => false },
      { isFounding: () => false, admit: () => this.#admit(), refuse: () => this.#refuse() },
    );
  }

  get isOpen(): boolean {
    return this.#phase === "admitted" || this.#phase === "running";
  }

  /** Draws the id of a new directory, before any group writes to it. */
  async start(): Promise<void> {
    const { id, wal } = this.#options;
    const { hasLog, storages } = this.#record.facts;
    // The log alone does not tell: a group writes a note before it takes part, and one without peers commits alone.
    const isBlank = wal.groups.length === 0 && wal.log?.lacksGroups === false && !this.#record.isDamaged;
    const isNew = !hasLog && (isBlank || id in storages);
    await this.#roster.begin(isNew);
    if (isNew) return;
    this.#record.stage({ hasLog: true });
    this.#enter("running");
  }

  /** Lets a group's node respond for this host. Call it before the node starts. */
  attach(requests: PeerRequests, { electionTimeout, heartbeat }: Pick<RosterContext, "electionTimeout" | "heartbeat">) {
    requests.handle(RequestKind.DESCRIBE, this.#describe as RequestHandler);
    if (electionTimeout > this.#timing.electionTimeout) Object.assign(this.#timing, { electionTimeout, heartbeat });
  }

  admits(peer: NodeId, group: number): boolean {
    if (this.#phase === "running" || (this.#phase === "admitted" && this.#roster.isSettled(peer))) return true;
    this.#roster.calledBy(peer);
    if (!this.#callers.has(peer)) this.added();
    this.#callers.set(peer, group);
    return false;
  }

  added(): void {
    this.#roster.hurry();
    // Not at once: a node adds its peers one by one, and the first round must have them all.
    this.#running ??= Promise.resolve()
      .then(() => this.#roster.run())
      .catch((error: unknown) => this.#options.wal.fail(error));
  }

  unreachable(peer: NodeId, reason: string): void {
    this.#roster.unreachable(peer, reason);
  }

  /** Writes the record again if its file is damaged. Never rejects: the next pass tries again. */
  async scrub(): Promise<void> {
    try {
      if (new MemberRecord(this.#file, NO_FACTS).load().isDamaged && this.isOpen) await this.#record.update({});
    } catch {
      return;
    }
  }

  /** Resolves when the record is not written any more. */
  stop(): Promise<void> {
    this.#enter("stopped");
    this.#stop.abort();
    return this.#record.idle();
  }

  #enter(phase: Phase): void {
    if (this.#phase !== "stopped") this.#phase = phase;
  }

  /** The gate opens only when the admission is durable, so a host that has taken part never waits for its peers again. */
  #admit(): void {
    if (this.#record.facts.hasLog || this.#phase !== "asking") return;
    const fail = (error: unknown) => this.#options.wal.fail(error);
    this.#record.update({ hasLog: true }).then(() => this.#enter("admitted"), fail);
  }

  /** A directory that other peers have admitted must not pass at its next start either. */
  #refuse(): void {
    this.#enter("stopped");
    if (!this.#stop.signal.aborted) void succeeds(this.#record.update({ hasLog: false }));
  }

  /** The requests of a group that a peer is known to run, or else of a random one that lists it. */
  #requestsTo(peer: NodeId): PeerRequests {
    const { requestsOf, runtime, transport } = this.#options;
    const groups = transport.groupsOf(peer);
    const group = this.#callers.get(peer) ?? groups[Math.floor(runtime.random() * groups.length)];
    this.#callers.delete(peer);
    const requests = group === undefined ? undefined : requestsOf(group);
    if (requests === undefined) throw new Error(`no group is shared with host ${peer}`);
    return requests;
  }
}
