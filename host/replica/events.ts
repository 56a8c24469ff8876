/** The events of a replica. */

import { warnUnlessRoutine } from "../member/notices.js";
import type { NodeId } from "../traits/transport.js";
import type { Member } from "./cluster/membership.js";
import { type KnownNotice, Notices, type ReplicaNotice } from "./notices.js";

/** The argument of the event `leader`: the leader, as this replica knows it. */
export interface LeaderEvent {
  /** The leader's id; 0 while no leader is known. */
  readonly leader: NodeId;
  readonly term: number;
  readonly isLeader: boolean;
}

/** The argument of the event `change`: this replica has run a command, or its state has changed in another way. */
export interface ChangeEvent {
  /** The log index up to which all commands have been applied. */
  readonly index: number;
  /** The name of the command. Without one, the whole state was set up, migrated, or replaced by a snapshot. */
  readonly command?: string;
  readonly input?: unknown;
  readonly result?: unknown;
  /** The command's error, if it threw. */
  readonly error?: unknown;
}

/**
 * The change events of a machine with the commands `C`. A test of `command` narrows `input` and `result`. Any other name may be a command
 * of `previous`, whose input and result need a cast.
 */
export type ChangeEventOf<C> = string extends keyof C
  ? ChangeEvent
  :
      | (ChangeEvent & { readonly command?: never; readonly input?: never; readonly result?: never })
      | (ChangeEvent & { readonly command: string & {}; readonly input: never; readonly result: never })
      | CommandChanges<C>[keyof C];

type CommandChanges<C> = {
  [Name in keyof C]: C[Name] extends (state: never, ...rest: infer Rest) => infer Result
    ? ChangeEvent & { readonly command: Name; readonly input: Rest[0]; readonly result?: Awaited<Result> }
    : never;
};

/** The events of `replica.on`, each with the argument of its listeners. */
export interface ReplicaEvents<Change = ChangeEvent> {
  /** The leader has changed. A new listener is first called with the current leader. */
  leader: LeaderEvent;
  /** The membership has changed. A new listener is first called with the current members. */
  members: readonly Member[];
  /** This member has applied a change. After a crash, it applies part of the log again. */
  change: Change;
  /** Something that the operator should know. Without a listener, a problem becomes a process warning. */
  notice: ReplicaNotice;
  /** The replica has stopped after a fatal error. Without a listener, the error becomes an uncaught exception. */
  error: Error;
}

export type Listener<Name extends keyof ReplicaEvents, Change = ChangeEvent> = (
  event: ReplicaEvents<Change>[Name],
) => void;

export class Events {
  readonly notices = new Notices((notice) =>
    this.has("notice") ? this.emit("notice", notice) : warnUnlessRoutine(notice),
  );
  readonly #listeners: { readonly [Name in keyof ReplicaEvents]: Set<Listener<Name>> } = {
    leader: new Set(),
    members: new Set(),
    change: new Set(),
    notice: new Set(),
    error: new Set(),
  };

  /** Adds a listener. `present` is an event that only this listener gets, at once. */
  on<Name extends keyof ReplicaEvents>(name: Name, listener: Listener<Name>, present?: ReplicaEvents[Name]): void {
    if (!Object.hasOwn(this.#listeners, name)) {
      throw new TypeError(`a replica has no event "${name}": there are ${Object.keys(this.#listeners).join(", ")}`);
    }
    if (typeof listener !== "function") throw new TypeError(`the listener of "${name}" must be a function`);
    this.#listeners[name].add(listener);
    if (present !== undefined) this.#deliver(name, listener, present);
  }

  off<Name extends keyof ReplicaEvents>(name: Name, listener: Listener<Name>): void {
    this.#listeners[name]?.delete(listener);
  }

  has(name: keyof ReplicaEvents): boolean {
    return this.#listeners[name].size > 0;
  }

  emit<Name extends keyof ReplicaEvents>(name: Name, event: ReplicaEvents[Name]): void {
    for (const listener of this.#listeners[name]) this.#deliver(name, listener, event);
  }

  notice(notice: KnownNotice): void {
    this.notices.emit(notice);
  }

  /** Calls a listener in its own microtask, so it may call the replica, and its exception does not reach the node. */
  #deliver<Name extends keyof ReplicaEvents>(name: Name, listener: Listener<Name>, event: ReplicaEvents[Name]): void {
    queueMicrotask(() => {
      if (this.#listeners[name].has(listener)) listener(event);
    });
  }
}
