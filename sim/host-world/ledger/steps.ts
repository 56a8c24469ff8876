/** The steps of a member at which faults are aimed: its writes, its store's work, its proposals and its requests. */

import type { MemberInfo } from "../../../host/core/configuration.js";
import type { StateStore } from "../../../host/machine/machine.js";
import type { Facts } from "../../../host/member/directory/replica-record.js";
import { RECORD_FILE } from "../../../host/member/directory/replica-record.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { EntryKind, kindOfEntry } from "../../../host/replica/state/entry.js";
import type { FileSystem } from "../../../host/storage/fs/file-system.js";
import { isPartial } from "../../../host/storage/fs/snapshot-names.js";
import { RequestKind } from "../../../host/transport/requests/peer-requests.js";
import type { ProcessWatcher } from "../replicas/context.js";
import { before } from "./before.js";
import { type Violate, watchDecisions } from "./decisions.js";

const REQUESTS = new Map<number, string>([
  [RequestKind.STATE, "a piece of a copy"],
  [RequestKind.REHEARSE, "the request for a rehearsal"],
  [RequestKind.JOIN, "the request to join"],
  [RequestKind.LEAVE, "the request to leave"],
]);
const ENTRIES = new Map<number, string>([
  [EntryKind.ACTIVATE, "the entry of an activation"],
  [EntryKind.REGISTER, "the entry of a timer's session"],
]);

/** The facts of a member's record that many tasks write. Each group counts as one step, to favour rarer steps. */
const ROUTINE_FACTS = {
  "the roster": ["storages", "hasLog", "identity", "advertised", "minLeaderIndex", "formerMembers", undefined],
  "the program": ["program", "activation", "versionEntries", "bundles"],
};

/** A listener that is told of each step of one member, and may disturb it (aims.ts). */
export interface StepListener {
  /** Reports a step that cannot wait or throw. To disturb it, its member is suspended or cut off. */
  mark(step: string): void;
  /**
   * Reports a step of a disk or a store, which may be delayed or failed.
   * @param staysSlow whether a delay also applies to the member's further attempts
   * @returns undefined if the step goes ahead at once
   */
  pass(step: string, staysSlow?: boolean): Promise<void> | undefined;
}

/** Reports the steps of one process at which faults can be aimed, and checks its decisions. */
export class Steps implements ProcessWatcher {
  /** For each write of the record that has yet to begin, the first fact that it changes. */
  readonly #changed: (string | undefined)[] = [];

  constructor(
    private readonly listener: StepListener,
    private readonly violate: Violate,
    private readonly onReplica: (replica: RunningReplica) => void,
  ) {}

  /** Reports each sync of a new record or snapshot as a step. */
  watchDisk(disk: FileSystem): void {
    const open = disk.open.bind(disk);
    disk.open = (path, mode) => {
      const [file, name] = [open(path, mode), path.slice(path.lastIndexOf("/") + 1)];
      if (mode !== "create" || !(isPartial(name) || name.startsWith(RECORD_FILE))) return file;
      const step = isPartial(name) ? "the write of a snapshot" : `the record of ${nameOf(this.#changed.shift())}`;
      const sync = file.sync.bind(file);
      file.sync = () => this.listener.pass(step)?.then(sync) ?? sync();
      return file;
    };
  }

  watchStore(store: StateStore): void {
    const [restore, snapshot] = [store.restore.bind(store), store.snapshot.bind(store)];
    const pass = (step: string) => this.listener.pass(step, true);
    store.restore = (pieces) => pass("the store's restore")?.then(() => restore(pieces)) ?? restore(pieces);
    store.snapshot = async function* (resume) {
      await pass("the store's snapshot");
      yield* snapshot(resume);
    };
  }

  watchReplica(replica: RunningReplica): void {
    watchDecisions(replica, this.violate);
    this.onReplica(replica);
    const { node, operations } = replica;
    const { record } = operations.parts;
    const mark = (step: string | undefined) => step && this.listener.mark(step);
    before(record, "update", (change: Partial<Facts>) => this.#changed.push(Object.keys(change)[0]));
    before(node, "propose", (entry: Uint8Array) => mark(ENTRIES.get(kindOfEntry(entry) ?? 0)));
    before(node, "addMember", () => mark("the entry of a new member"));
    before(node, "removeMember", () => mark("the entry of a removal"));
    before(node, "reconfigure", (target: readonly MemberInfo[]) => {
      const promotes = target.some(({ id, roles }) => roles !== node.roles(id));
      mark(promotes ? "the entry of a replacement" : "the entry of a removal");
    });
    before(node.requests, "request", (_: number, kind: number) => mark(REQUESTS.get(kind)));
  }
}

function nameOf(fact: string | undefined): string | undefined {
  return Object.entries(ROUTINE_FACTS).find(([, facts]) => facts.includes(fact as string))?.[0] ?? fact;
}
