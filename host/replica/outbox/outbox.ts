/**
 * The leader's loop for one outbox: read the query `pending`, confirm the lead, and give the free slots to the listed
 * items. No item is buffered, because a command may cancel it. Attempts and retry times are in the machine's state.
 */

import { kindOf } from "../../base/checks.js";
import { sleep, succeeds } from "../../base/runtime.js";
import { textOf } from "../calls/handler-monitor.js";
import { Throttle } from "../calls/throttle.js";
import type { ProgramContext } from "../context.js";
import type { ReplicaNoticeKind } from "../notices.js";
import type { StallMonitor } from "../state/stall-monitor.js";
import type { OutboxItem, OutboxPorts, OutboxSettings } from "./options.js";
import { Slot } from "./slot.js";

/** The longest time between two readings of the query `pending`, because items become due without any command. */
const POLL_MS = 1000;
/** The share of the time for readings of the query `pending` that find nothing to send. */
const IDLE_SHARE = 0.25;
/** The query `pending` may exceed its limit up to this many items without a notice. */
const LONG_RESULT = 1000;

export class Outbox {
  readonly counts = { sent: 0, failed: 0 };
  /** The slot of each item. Slots outlast a term, so a re-elected leader does not repeat an item it is recording. */
  readonly #slots = new Map<OutboxItem["id"], Slot>();
  readonly #throttle: Throttle;
  #state: "following" | "working" | "blocked" = "following";
  #changed = new AbortController();

  /** `time` gives the cluster's time; undefined while no item may begin. */
  constructor(
    public settings: OutboxSettings,
    readonly ports: OutboxPorts,
    private readonly context: ProgramContext,
    private readonly stalls: StallMonitor,
    private readonly time: () => number | undefined,
  ) {
    this.#throttle = new Throttle(ports, IDLE_SHARE);
  }

  get inFlight(): Promise<void>[] {
    return [...this.#slots.values()].flatMap(({ attempt }) => attempt ?? []);
  }

  get isStuck(): boolean {
    if (this.#state !== "working") return this.#state === "blocked";
    return [...this.#slots.values()].some(({ isStuck }) => isStuck);
  }

  wake(): void {
    // Without a reason, each call would create an exception.
    this.#changed.abort("changed");
  }

  /** Sends the outbox's items during one term as the leader. */
  async run(term: AbortSignal, token: number): Promise<void> {
    term.addEventListener("abort", () => {
      for (const slot of this.#slots.values()) slot.abort?.();
      this.wake();
    });
    while (!term.aborted) {
      this.#changed = new AbortController();
      const begun = this.ports.now();
      try {
        const isActive = this.#checkActive();
        if (isActive) await this.#fillSlots(term, token, begun);
        this.#state = isActive ? "working" : "blocked";
        const pauseEnds = [...this.#slots.values()].map(({ notBefore }) => notBefore).filter((end) => end > begun);
        const delay = Math.min(POLL_MS, Math.min(...pauseEnds) - this.ports.now());
        await sleep(this.ports, Math.max(1, Math.ceil(delay)), this.#changed.signal);
        if (this.#throttle.delay > 0) await sleep(this.ports, this.#throttle.delay, term);
      } catch (error) {
        this.#state = "blocked";
        if (!term.aborted) this.report("outbox-stuck", "query", `cannot read its query: ${textOf(error)}`);
        await sleep(this.ports, POLL_MS, term);
      }
    }
    this.#state = "following";
  }

  watchSend(id: OutboxItem["id"]): (() => void) | undefined {
    return this.stalls.watchSend(this.settings.pending, this.context.interpreter.versions.runningBundle, String(id));
  }

  report(kind: ReplicaNoticeKind, topic: string, text: string): void {
    const { notices, runtime, signal } = this.context;
    if (signal.aborted) return;
    const subject = `the outbox "${this.settings.pending}"`;
    notices.throttled(`${subject} ${topic}`, runtime.now(), () => ({ kind, message: `${subject} ${text}` }));
  }

  /** Whether the active version has the outbox's query and commands. During a roll-out, it may not. */
  #checkActive(): boolean {
    const { versions } = this.context.interpreter;
    const { done, failed, pending } = this.settings;
    const hasQuery = Object.hasOwn(versions.machine.queries, pending);
    const missing = hasQuery ? [done, failed].find((name) => !versions.hasCommand(name)) : pending;
    if (missing !== undefined) this.report("upgrade-waits", "upgrade", `waits until all members have "${missing}"`);
    return missing === undefined;
  }

  async #fillSlots(term: AbortSignal, token: number, begun: number): Promise<void> {
    const { concurrency } = this.settings;
    const slots = this.#slots;
    const now = this.time();
    // A reading speaks only for the attempts that ended before it began. It may list the others although they are done.
    const resting = new Map([...slots].filter(([, slot]) => slot.attempt === undefined));
    if (now === undefined || slots.size - resting.size >= concurrency) return;
    const listed = await this.#read(now, term);
    for (const [id, slot] of resting) {
      if (listed.has(id)) slot.stillListed();
      else slots.delete(id);
    }
    const mayBegin = (id: OutboxItem["id"]) => {
      const slot = slots.get(id);
      return slot === undefined ? slots.size < concurrency : resting.has(id) && slot.notBefore <= begun;
    };
    if (![...listed.keys()].some(mayBegin)) return this.#throttle.charge(this.ports.now() - begun);
    // A leader that was frozen or cut off must not work through its old list.
    if (!(await succeeds(this.context.node.read("index")))) return;
    for (const [id, item] of listed) {
      if (!mayBegin(id) || term.aborted || this.time() === undefined) continue;
      const slot = slots.get(id) ?? new Slot(id, this);
      slots.set(id, slot);
      slot.begin(item, token);
    }
  }

  async #read(now: number, signal: AbortSignal): Promise<Map<OutboxItem["id"], OutboxItem>> {
    const { concurrency, pending } = this.settings;
    // The items that hold slots are listed too.
    const limit = 2 * concurrency;
    const options = { consistency: "local", timeout: Number.POSITIVE_INFINITY, signal } as const;
    const items = await this.ports.queries[pending]?.({ now, limit }, options);
    if (!Array.isArray(items)) throw new TypeError(`the result is ${kindOf(items)}: return an array of items`);
    if (items.length > Math.max(limit, LONG_RESULT))
      this.report("slow-call", "limit", `reads ${items.length} items at a time: use the limit in its query's input`);
    const listed = new Map<OutboxItem["id"], OutboxItem>();
    for (const item of items as OutboxItem[]) {
      if (!["string", "number", "bigint"].includes(typeof item?.id))
        throw new TypeError(`an item's id is ${kindOf(item?.id)}: return objects whose id is a string or a number`);
      if (!listed.has(item.id)) listed.set(item.id, item);
    }
    return listed;
  }
}
