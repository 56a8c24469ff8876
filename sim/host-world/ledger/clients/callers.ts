/** The calls that a program makes at its own replica. Each must end, and the oracle checks what it is told. */

import { codeOf } from "../../../../host/base/fs-errors.js";
import { encodeData } from "../../../../host/machine/codec.js";
import { OutcomeUnknownError, RaftError, SnapshotError } from "../../../../host/node/errors.js";
import type { CommandOptions } from "../../../../host/replica/calls/command-options.js";
import type { BackupSink } from "../../../../host/replica/operations/operations.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import { EntryKind, encodeEntry } from "../../../../host/replica/state/entry.js";
import { StorageError } from "../../../../host/traits/storage.js";
import type { Incarnation } from "../../kernel/incarnation.js";
import type { Rng } from "../../kernel/rng.js";
import type { LedgerContext, LedgerHost } from "../host.js";
import { mayLoseWrites } from "../settings.js";

/** The ms after which a client turns to its next call. */
const CALL_MS = 1000;
/** The ms by which a time limit may end late. */
const LATENESS_MS = 50;
const PATIENT = { timeout: Number.POSITIVE_INFINITY };
/** The number of replicas' sessions that the cluster keeps. Each start of a member opens one. */
const MAX_SESSIONS = 64;

/** How a call has ended: "ok", the error's name, or "late" if the process has ended or the caller has given up. */
export type Ending = string;

export class Callers {
  calls = 0;
  answered = 0;
  #hasEvicted = false;

  constructor(private readonly world: LedgerContext) {}

  /** Runs one client. It also calls the members of an earlier cluster, which keep that cluster's promises. */
  async run(random: Rng, isServing: () => boolean): Promise<void> {
    const { world } = this;
    const parity = () => random.pick([undefined, 0, 1]);
    const actions: ((host: LedgerHost) => Promise<unknown>)[] = [
      (host) => this.append(host),
      (host) => this.append(host, world.nextItem(), { timeout: 1 + random.below(200) }),
      (host) => this.#appendAndAbort(host, random.below(50)),
      (host) => this.#appendSeveral(host, random),
      (host) => this.#appendAndSee(host),
      (host) => (world.settings.replicas.isApplication ? this.#appendWithKey(host, random) : this.append(host)),
      (host) => this.read(host, parity()),
      (host) => (random.oneIn(2) ? this.#watchOnce(host, parity()) : this.readOwn(host)),
    ];
    const evicts = random.oneIn(10);
    const backsUp = world.settings.replicas.hasVariedClients === true;
    while (isServing()) {
      const host = random.pick(world.hosts.filter(({ up }) => up !== undefined)) as LedgerHost | undefined;
      if (host !== undefined) await this.#bounded(random.pick(actions)(host));
      if (host !== undefined && backsUp && random.oneIn(20)) world.spawn(this.#backUp(host, random.below(CALL_MS)));
      if (evicts && random.oneIn(50)) this.#evictSessions();
      await world.sleep(1 + random.below(2 * world.settings.thinking));
    }
  }

  append(host: LedgerHost, item = this.world.nextItem(), options: CommandOptions = PATIENT): Promise<Ending> {
    const name = item % 4 === 0 && host.up?.commands["added"] ? "added" : "append";
    return this.#bounded(this.#command(host, name, item, options).then(({ ending }) => ending));
  }

  /** Like {@link append}, but never with the command `added`, which a faulty handler spares. */
  appendPlainly(host: LedgerHost, item = this.world.nextItem(), key?: string): Promise<Ending> {
    return this.#bounded(this.#command(host, "append", item, { key }).then(({ ending }) => ending));
  }

  /** Reads the ledger. With `local`, it is a local query that must have those items; otherwise it is linearizable. */
  read(host: LedgerHost, parity?: number, local?: readonly number[]): Promise<Ending> {
    const options = { ...PATIENT, consistency: local ? "local" : "linearizable" } as const;
    return this.#bounded(this.#query(host, parity, local, async ({ queries }) => queries["items"]?.(parity, options)));
  }

  async #appendAndAbort(host: LedgerHost, ms: number): Promise<void> {
    const controller = new AbortController();
    host.after(ms, () => controller.abort());
    await this.append(host, this.world.nextItem(), { signal: controller.signal });
  }

  /** Checks that a backup has every command that had run before it began, and stays readable for a slow receiver. */
  async #backUp(host: LedgerHost, pauseMs: number): Promise<void> {
    const [{ world }, { id, oracle }] = [this, host];
    const least = oracle.lastIndex;
    const sink: BackupSink<void> = async ({ bytes, index }, pieces) => {
      const violate = (what: string) => world.violate("backups", `member ${id} gives a backup ${what}`);
      if (index < least) violate(`of index ${index}, although a command had run at index ${least}`);
      await world.sleep(pauseMs);
      let length = 0;
      for await (const piece of pieces) length += piece.length;
      if (length !== bytes) violate(`of ${length} bytes, and announces ${bytes}`);
    };
    const { ending } = await this.#call(host, "a backup", ({ operations }) =>
      operations.backup(sink).catch((error: unknown) => {
        // A disk may fail, but it loses no file while its process runs.
        const isOfDisk = error instanceof StorageError && codeOf(error.cause) !== "ENOENT";
        throw isOfDisk ? new SnapshotError(error.message) : error;
      }),
    );
    world.probe(ending === "ok" ? "backups taken by clients" : "backups refused");
  }

  /** Appends several items, some of them in one batch. */
  async #appendSeveral(host: LedgerHost, random: Rng): Promise<void> {
    for (let count = 0; count < 4; count++) {
      void this.append(host);
      if (random.oneIn(2)) await this.world.sleep(1);
    }
  }

  /** Appends an item, and checks that a local query on the same member sees it. */
  async #appendAndSee(host: LedgerHost): Promise<void> {
    const [item, { oracle, up }] = [this.world.nextItem(), host];
    const call = oracle.begin([]);
    const isDone = (await this.append(host, item)) === "ok";
    if (isDone && host.up === up && oracle.counts(call)) await this.read(host, undefined, [item]);
  }

  /** Checks that a local query has all items that its member acknowledged, even after a restart without lost writes. */
  readOwn(host: LedgerHost): Promise<Ending> {
    if (host.isUnaware) host.oracle.meet("a member loses its data, and reaches no peer at its next start");
    const own = host.oracle.promisedBy(host.id);
    return this.read(host, undefined, host.isUnaware || mayLoseWrites(this.world.settings) ? [] : own);
  }

  /** Checks that a live query begins with a current result, also if it shares the work of an earlier one. */
  #watchOnce(host: LedgerHost, parity: number | undefined): Promise<Ending> {
    return this.#query(host, parity, undefined, async ({ watch }) => {
      for await (const items of watch["items"]?.(parity, PATIENT) ?? []) return items;
      return undefined;
    });
  }

  /** Repeats a keyed command at any member until it has a result, and once more. Last, it misuses the key. */
  async #appendWithKey(first: LedgerHost, random: Rng): Promise<void> {
    const { world } = this;
    const [item, { oracle }] = [world.nextItem(), first];
    const [call, key] = [oracle.begin([]), `local-${item}`];
    for (let [host, results] = [first, 0]; host.oracle === oracle && world.faults.on; ) {
      const input = results < 2 ? item : world.nextItem();
      const { ending, error } = await this.#command(host, "append", input, { key, timeout: CALL_MS }, call);
      if (!oracle.counts(call)) return;
      if (input !== item && ending === "ok") world.violate("keys", `the key ${key} is accepted for another input`);
      if (ending === "KeyLimitError" && results > 0) world.violate("keys", `the key ${key} is taken, and then refused`);
      if (error?.message.includes("no longer has its outcome")) return this.#outcomeLost(host, item, error);
      if (ending === "ok") results++;
      if (input !== item || ending === "KeyLimitError" || ending === "CommandSkippedError") return;
      await world.sleep(random.below(CALL_MS));
      host = random.pick(world.members) ?? first;
    }
  }

  #outcomeLost({ id, oracle, up }: LedgerHost, item: number, { message }: Error): void {
    const { settings } = this.world;
    const { copiedIndex = 0 } = up?.operations.parts.record.facts ?? {};
    if (mayLoseWrites(settings) && settings.replicas.isDurable)
      oracle.meet("a disk failure loses the stored result of a command with an idempotency key");
    else if (oracle.itemsAt((index) => index <= copiedIndex).includes(item))
      oracle.meet("a durable member crashes just after it has copied a peer's state");
    else this.world.violate("keys", `on member ${id}, ${message}`);
  }

  /** Opens so many sessions that the existing ones are evicted, as the restarts of months would. */
  #evictSessions(): void {
    const node = this.world.leader()?.node;
    this.#hasEvicted = true;
    for (let count = 0; count < MAX_SESSIONS; count++) node?.append(encodeEntry(EntryKind.REGISTER, encodeData("")));
    this.world.probe("sessions evicted");
  }

  /** Sends a command, and tells the oracle its outcome. A retry with a key passes the `call` of the first attempt. */
  async #command(host: LedgerHost, name: string, item: number, options: CommandOptions, call = host.oracle.begin()) {
    const { id, oracle, up } = host;
    // A command that not all members have may wait, and one with a key may be a repeat.
    if (up !== undefined && name === "append" && options.key === undefined) oracle.submitted(up, item);
    const deadline = this.world.milliseconds + (options.timeout ?? Number.POSITIVE_INFINITY);
    const end = await this.#call(host, `the command with item ${item}`, ({ commands }) =>
      commands[name]?.(item, options),
    );
    const { ending, error, value } = end;
    const delay = this.world.milliseconds - Math.max(deadline, host.resumesAt);
    if (ending !== "late" && delay > LATENESS_MS)
      this.world.violate("progress", `member ${id} ends a command with ${ending}, ${delay} ms after its time limit`);
    if (ending === "ok") this.#expectSound(host, "acknowledges a command");
    if (ending === "ok") oracle.acknowledged(call, id, item, value);
    const isDefinite = error instanceof RaftError ? error.definite : ending === "CommandSkippedError";
    if (isDefinite && options.key === undefined) oracle.denied(call, item);
    if (error instanceof OutcomeUnknownError && options === PATIENT && !this.#mayGiveUp(up as RunningReplica, error))
      this.world.violate("progress", `member ${id} gives up a command without a time limit: ${error.message}`);
    return end;
  }

  #expectSound({ id, up }: LedgerHost, deed: string): void {
    if (up?.node.isCorrupt === true) this.world.violate("verdicts", `member ${id} is known to differ, and ${deed}`);
  }

  /** Whether a replica may give a command up: only if it stops, is removed or wrong, or a copy lacks the result. */
  #mayGiveUp({ isRemoved, node, operations }: RunningReplica, { message }: Error): boolean {
    const { hosts, settings } = this.world;
    // A call of a withdrawn command leaves no result.
    const isWithdrawn = message.includes('"added"') && hosts.some(({ told }) => told.includes("commands-withdrawn"));
    if (message.includes("lacks its result")) return settings.replicas.isDurable || this.#hasEvicted || isWithdrawn;
    return operations.hasStopped || isRemoved || node.isCorrupt || operations.standing.name === "wrong";
  }

  async #query(
    host: LedgerHost,
    parity: number | undefined,
    local: readonly number[] | undefined,
    ask: (replica: RunningReplica) => Promise<unknown>,
  ): Promise<Ending> {
    const { id, oracle } = host;
    const call = oracle.begin(local);
    const { ending, value } = await this.#call(host, "a query", ask);
    if (value !== undefined) this.#expectSound(host, "answers a query");
    if (value !== undefined) oracle.read(call, id, value as number[], parity);
    return ending;
  }

  /** Makes a call at a replica, which must end unless the process does. A process that has ended tells nothing. */
  async #call(host: LedgerHost, what: string, ask: (replica: RunningReplica) => Promise<unknown> | undefined) {
    const [{ goals }, { id, up }] = [this.world, host];
    const isAlive = () => (up?.operations.parts.runtime as Incarnation | undefined)?.alive === true;
    const goal = () => (isAlive() ? `${what} never ends on member ${id}` : undefined);
    let end: { readonly ending: Ending; readonly value?: unknown; readonly error?: Error } = { ending: "late" };
    if (up === undefined) return end;
    this.calls++;
    goals.add(goal);
    try {
      const value = await ask(up);
      if (isAlive()) end = { ending: "ok", value };
    } catch (error) {
      if (isAlive()) end = { ending: (error as Error).name, error: error as Error };
      if (isAlive() && !(error instanceof RaftError) && !end.ending.endsWith("SkippedError")) throw error;
    }
    goals.delete(goal);
    if (end.ending === "ok") this.answered++;
    return end;
  }

  /** Waits for a call for a limited time. The call goes on when its caller has turned to the next one. */
  async #bounded(call: Promise<unknown>): Promise<Ending> {
    this.world.spawn(call);
    const outcome = await this.world.within(CALL_MS, () => call);
    return outcome.kind === "ok" ? String(outcome.value) : "late";
  }
}
