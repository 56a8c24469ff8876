/** The work that runs beside each replica while its process lives: a live query, a leader's job, and an outbox. */

import { sleep } from "../../../../host/base/runtime.js";
import type { MemberRuntime } from "../../../../host/member/runtime.js";
import { RaftError } from "../../../../host/node/errors.js";
import type { OutboxContext } from "../../../../host/replica/outbox/options.js";
import type { RunningReplica } from "../../../../host/replica/replica.js";
import type { Rng } from "../../kernel/rng.js";
import { before } from "../before.js";
import type { LedgerContext, LedgerHost } from "../host.js";
import { withParity } from "../machine.js";
import type { Oracle } from "../oracle.js";
import { mayLoseWrites } from "../settings.js";

const OUTBOX = { pending: "pending", done: "sent", failed: "failed", concurrency: 3, timeout: 400 };
/** The ms after which a live query that has failed is opened again. */
const RELOAD_MS = 500;
/** The longest pause of a slow reader between two results of a live query, in ms. */
const SLOW_READ_MS = 200;
/** The ms within which a member acts on an event. */
const NOTICE_MS = 5;

/** The state of the application in one process, once its replica has started. */
interface Run {
  readonly host: LedgerHost;
  readonly replica: RunningReplica;
  readonly runtime: MemberRuntime;
  readonly oracle: Oracle;
  isAlive(): boolean;
  /** The latest job of `whileLeader`, with the time at which the member ceased to lead its term. */
  job?: { readonly signal: AbortSignal; readonly token: number; deposedAt?: number; hasEnded: boolean };
  /** The latest term that the member has led, and the last index at which a command had run by its beginning. */
  led?: { readonly term: number; readonly index: number };
  /** Since when, in ms, the member has not led. */
  followsSince?: number | undefined;
  /** From when, in ms, the member is cut off from all others, and no message in flight can confirm its lead. */
  aloneSince?: number | undefined;
  /** Whether the member was sound when its program began to stop it. */
  wasSound?: boolean;
  /** The signals of the outbox's calls of `send` that have not returned. */
  readonly sending: Set<AbortSignal>;
}

export class Application {
  #runs: Run[] = [];
  /** By item, the latest delivery that the receiver has accepted. */
  readonly #accepted = new Map<number, OutboxContext & { readonly run: Run }>();

  constructor(
    private readonly world: LedgerContext,
    private readonly random: Rng,
  ) {}

  get #isVaried(): boolean {
    return this.world.settings.replicas.hasVariedClients === true;
  }

  start(host: LedgerHost, replica: RunningReplica, runtime: MemberRuntime): void {
    const { world } = this;
    const isAlive = () => (runtime as MemberRuntime & { alive: boolean }).alive;
    const run: Run = { host, replica, runtime, oracle: host.oracle, isAlive, sending: new Set() };
    this.#runs = [...this.#runs.filter((each) => each.isAlive()), run];
    world.spawn(replica.whileLeader((signal, token) => this.#work(run, signal, token)));
    world.goals.add(() => {
      const isIdle = isAlive() && replica.isLeader && run.job?.signal.aborted !== false;
      return isIdle ? `member ${host.id} leads, and whileLeader runs no job` : undefined;
    });
    if (world.settings.replicas.isApplication !== true) return;
    world.spawn(this.#watch(run, host.id % 2));
    before(replica, "stop", () => Object.assign(run, { wasSound: replica.isReady }));
    replica.outbox({
      ...OUTBOX,
      send: ({ id }: { id: number }, context: OutboxContext) => this.#send(run, id, context),
    });
    replica.on("change", ({ command, input }) => {
      const { id } = (input ?? {}) as { id: number };
      if (command === "sent" && !this.#accepted.has(id)) this.#violate(run, "outbox", `removes the unsent item ${id}`);
    });
  }

  /** Checks the leaders' jobs and the outboxes of all processes. Call this after each event. */
  check(): void {
    const { hosts, milliseconds, network } = this.world;
    for (const run of this.#runs) {
      const { host, job, oracle, replica } = run;
      const { isLeader, term } = replica.node;
      run.followsSince = isLeader ? undefined : (run.followsSince ?? milliseconds);
      if (job !== undefined && (!isLeader || term !== job.token)) job.deposedAt ??= milliseconds;
      if (job?.signal.aborted === false && this.#isLongAgo(host, job.deposedAt ?? milliseconds))
        this.#violate(run, "leader's work", `goes on with the job of term ${job.token}, which it no longer leads`);
      if (this.#isLongAgo(host, run.followsSince ?? milliseconds) && [...run.sending].some(({ aborted }) => !aborted))
        this.#violate(run, "outbox", "goes on with a send after its term");
      if (!isLeader) continue;
      if (run.led?.term !== term) run.led = { term, index: oracle.lastIndex };
      const isPeer = ({ id }: LedgerHost) => id !== host.id && (replica.node.roles(id) & 1) !== 0;
      const peers = network.isWhole ? [] : hosts.filter(isPeer);
      const isAlone = peers.length > 0 && peers.every(({ id }) => network.isCut(id, host.id));
      if (!isAlone) run.aloneSince = undefined;
      else run.aloneSince ??= Math.max(milliseconds, ...peers.map(({ id }) => network.lastArrival(id, host.id)));
    }
  }

  /** The job of `whileLeader`. It checks that it has all commands of earlier terms, and takes a moment to end. */
  async #work(run: Run, signal: AbortSignal, token: number): Promise<void> {
    const { job: earlier, led, replica, runtime } = run;
    const job = { signal, token, hasEnded: false };
    if (earlier?.hasEnded === false) this.#violate(run, "leader's work", "runs two jobs at a time");
    if (led?.term === token && replica.operations.appliedIndex < led.index)
      this.#violate(run, "leader's work", `begins the job of term ${token} without the command at index ${led.index}`);
    run.job = job;
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    await sleep(runtime, this.random.below(500));
    job.hasEnded = true;
  }

  async #watch(run: Run, parity: number): Promise<void> {
    const { host, isAlive, oracle, replica, runtime } = run;
    let last: { readonly length: number; readonly call: ReturnType<Oracle["begin"]> } | undefined;
    this.world.goals.add(() => {
      const isStale = isAlive() && last?.length !== withParity(host.view?.items ?? [], parity).length;
      return isStale ? `the live query on member ${host.id} has not reached the last value` : undefined;
    });
    for (; !replica.operations.hasStopped; await sleep(runtime, RELOAD_MS)) {
      let asked = oracle.begin();
      try {
        for await (const items of replica.watch["items"]?.(parity, { timeout: Number.POSITIVE_INFINITY }) ?? []) {
          const { length } = items as number[];
          if (last !== undefined && oracle.counts(last.call) && length < last.length)
            this.#violate(run, "live queries", `shows ${last.length} items, and then ${length}`);
          last = { length, call: oracle.begin([]) };
          if (isAlive()) oracle.read(asked, host.id, items as number[], parity);
          if (this.#isVaried) await sleep(runtime, this.random.below(SLOW_READ_MS));
          // However long the reader has paused, its next result has the commands that its member has acknowledged.
          asked = oracle.begin(oracle.promisedBy(host.id));
        }
      } catch (error) {
        const { name } = error as Error;
        // The code of a killed process may run on, and meet its closed database.
        if (isAlive() && !(error instanceof RaftError) && name !== "QuerySkippedError") throw error;
      }
    }
  }

  /** The outbox's `send`. Its receiver refuses some items, and responds to others too late. */
  async #send(run: Run, id: number, { signal, token }: OutboxContext): Promise<Response | undefined> {
    const { random, world } = this;
    const { aloneSince = world.milliseconds, host, oracle, runtime, sending } = run;
    const violate = (deed: string) => this.#violate(run, "outbox", `sends item ${id} ${deed}`);
    const earlier = this.#accepted.get(id);
    if (run.led?.term !== token) violate(`with the token ${token}, which is not of its term`);
    if (this.#isLongAgo(host, aloneSince)) violate("while it is cut off");
    if (earlier?.run === run && earlier.token === token && !earlier.signal.aborted && oracle.state === "equal")
      violate("twice in one term");
    if ([...sending].filter(({ aborted }) => !aborted).length >= OUTBOX.concurrency) violate("beyond its concurrency");
    if (!run.isAlive() || random.oneIn(6)) throw new Error("the receiver is down");
    if (this.#isVaried && random.oneIn(12)) return new Response(null, { status: random.pick([404, 500]) });
    const isLate = random.oneIn(12);
    if (!isLate || random.oneIn(2)) this.#accepted.set(id, { run, signal, token });
    sending.add(signal);
    signal.addEventListener("abort", () => sending.has(signal) && !isLate && this.#cutShort(run, id));
    await sleep(runtime, isLate ? 2 * OUTBOX.timeout : random.below(100));
    sending.delete(signal);
    if (!this.#accepted.has(id)) throw new Error("the receiver has not responded");
    world.probe("items of the outbox sent");
    return undefined;
  }

  /** Checks a `send` that the end of a term has aborted: a sound leader's clean stop must wait for it. */
  #cutShort(run: Run, id: number): void {
    const { host, replica } = run;
    const { settings } = this.world;
    const mayFail = settings.replicas.isAimed === true || mayLoseWrites(settings);
    this.world.probe("items aborted by the end of a term");
    const isCleanStop = host.up === undefined && replica.operations.hasStopped && run.wasSound === true;
    if (isCleanStop && host.state === "member" && !mayFail)
      this.#violate(run, "outbox", `stops cleanly, and does not wait for item ${id}`);
  }

  /** Whether a member has had the time to notice an event. */
  #isLongAgo({ resumesAt }: LedgerHost, ms: number): boolean {
    return this.world.milliseconds > Math.max(ms, resumesAt) + NOTICE_MS;
  }

  #violate({ host, isAlive }: Run, rule: string, deed: string): void {
    if (isAlive()) this.world.violate(rule, `member ${host.id} ${deed}`);
  }
}
