/**
 * The members agree on each request of METALRAFT_SKIP to turn a command off (state/skip-rules.ts). A handler that is only slow prints the same
 * advice as one that loops, so the command may have finished somewhere, and its caller may have the result. Members therefore tell each other
 * their verdicts on each request, and a member that reaches the entry asks its peers first:
 *
 *   its own verdict   a peer has finished it   the member
 *   off                                        skips the command
 *   finished                                   ignores the request
 *   open              yes                      copies a state that has the command's effect
 *   open              no                       makes the request a rule, and skips the command
 *
 * A member that has said "open" does not finish the command in that run (`Interpreter.verdictOn`). So members can differ only if one that has
 * finished it is unreachable, or if one restarts without the variable and reaches the entry before it hears of the rule. Both need a resync.
 */

import { invariant } from "../../base/invariant.js";
import { sleep } from "../../base/runtime.js";
import type { NodeId } from "../../traits/transport.js";
import type { PeerMonitor, PeerSubscriber } from "../cluster/peer-monitor.js";
import type { ProgramStatus } from "../cluster/peer-status.js";
import { isMajority, isResyncPending, type ProgramContext, peersToAsk } from "../context.js";
import type { StateReplacement } from "../copying/state-replacement.js";
import { verdictsContradict } from "../divergence/skip-disputes.js";
import type { QueuedEntry } from "../state/batches.js";
import { decodeEntry, isEntry } from "../state/entry.js";
import { type SkipVerdict, StateNeededError } from "../state/interpreter.js";
import { SKIPPED } from "../state/outcome-journal.js";
import { entryIn, SKIP_VARIABLE } from "../state/skip-rules.js";
import type { StallMonitor } from "../state/stall-monitor.js";

export interface SkippedHandler {
  readonly kind: "command" | "query" | "due";
  readonly name: string;
}

export class SkipAgreement implements PeerSubscriber {
  constructor(
    private readonly context: ProgramContext,
    private readonly monitor: PeerMonitor,
    private readonly replacement: StateReplacement,
    private readonly stalls: StallMonitor,
  ) {}

  /** The handlers of the running code that are turned off. */
  get skipped(): SkippedHandler[] {
    const { rules, versions } = this.context.interpreter;
    const { commands, due = {}, queries } = versions.machine;
    const select = (kind: SkippedHandler["kind"], handlers: object) =>
      Object.keys(handlers)
        .filter((name) =>
          kind === "command"
            ? rules.isCommandOff(name, versions.bundle)
            : rules.isReaderOff(kind, name, versions.runningBundle),
        )
        .map((name) => ({ kind, name }));
    return [...select("command", commands), ...select("query", queries), ...select("due", due)];
  }

  open(): void {
    const { rules, versions } = this.context.interpreter;
    for (const value of rules.values) {
      if (!versions.hasBundles)
        this.#ignore(value, "it needs the option bundle. Without that, a restart with corrected code is enough");
      else if (entryIn(value) === undefined && !/^[^@]+@[\da-f]{16}$/.test(value))
        this.#ignore(value, "it is not a value that a member has printed. Copy the whole variable from the log");
    }
  }

  status(): Pick<ProgramStatus, "skipValues" | "skipVerdicts"> {
    const { interpreter } = this.context;
    const { values } = interpreter.rules;
    const verdicts = interpreter.rules
      .entries()
      .map(([index, seed]) => [`${index}.${seed}`, interpreter.verdictOn(index, seed)]);
    if (!interpreter.versions.hasBundles || values.length + verdicts.length === 0) return {};
    return { skipValues: values, skipVerdicts: Object.fromEntries(verdicts) };
  }

  learn(peer: NodeId, { resync, skipValues = [], skipVerdicts = {} }: ProgramStatus): void {
    const { id, interpreter, notices, record } = this.context;
    this.#reportLostCommands();
    if (!interpreter.versions.hasBundles) return;
    interpreter.rules.learnValues(peer, skipValues);
    // Any other member may be down or removed, and never finish.
    const isResyncing = [resync, record.facts.resync].some((order) =>
      order?.unsaved.some((member) => member === id || member === peer),
    );
    for (const [key, theirs] of Object.entries(skipVerdicts)) {
      const [index, seed] = entryIn(key) ?? [0, 0];
      // A request that is settled needs no further spreading.
      if (theirs !== "finished") interpreter.rules.request(key);
      const own = interpreter.verdictOn(index, seed);
      const { stalled } = this.stalls;
      if (theirs === "off" && stalled?.kind === "command" && stalled.index === index) {
        const message = `member ${peer} skips the command at index ${index}: restart member ${id}, which then skips it too. Give it the same ${SKIP_VARIABLE}`;
        notices.once({ kind: "command-skipped", message });
      } else if (verdictsContradict(own, theirs) && !isResyncing) {
        const [skipping, finishing] = own === "off" ? [id, peer] : [peer, id];
        const hint = `run "metalraft resync --from ${finishing}" to keep its effect, or "metalraft resync --from ${skipping}" to drop it`;
        notices.once({
          kind: "skip-differs",
          message: `member ${skipping} skips the command at index ${index}, which member ${finishing} has applied: ${hint}`,
        });
      }
    }
  }

  /** Decides whether to skip an entry that METALRAFT_SKIP names. It runs in the machine's queue, before that entry. */
  async decide({ bytes, index }: QueuedEntry): Promise<void> {
    const { id, interpreter, notice, record } = this.context;
    const { name, seedLow: seed } = isEntry(bytes) ? decodeEntry(bytes) : { name: "", seedLow: 0 };
    const isCommand = name !== "" && interpreter.versions.bundle !== undefined;
    if (!isCommand || index <= interpreter.index || !interpreter.rules.isRequested(index, seed)) return;
    const verdict = interpreter.verdictOn(index, seed);
    if (verdict === "finished") return;
    const isFinished = async () => (await this.#askPeers(index, seed)).includes("finished");
    const wasFinished = verdict === "open" && (await isFinished());
    if (wasFinished) {
      const cause = `a peer has finished command "${name}" at index ${index}, so ${SKIP_VARIABLE} must not undo it`;
      if (await this.replacement.replace(index, cause)) return;
      // That peer may have been removed during the wait for its state.
      if (await isFinished()) throw new StateNeededError(cause, "start that member");
    }
    invariant(interpreter.index < index, "a member decides on a skip before it begins the command");
    await interpreter.rules.grant([{ index, seed }]);
    invariant(record.durableFacts.skipRules?.[index] === seed, "a rule is durable before its command is skipped");
    const message = `member ${id} skips command "${name}" from index ${index} on, while bundle ${interpreter.versions.bundle} is active`;
    const loss = wasFinished
      ? ". The member that had finished it is gone, although its caller may have the result"
      : "";
    if (verdict === "open") notice({ kind: "command-skipped", message: message + loss });
  }

  /** Forgets the METALRAFT_SKIP values of removed members. Call this regularly. */
  forgetRemovedPeers(): void {
    this.context.interpreter.rules.keepValuesOf(this.context.peers());
  }

  /** Reports commands that this member had applied, and that a state which it has since loaded skips. */
  #reportLostCommands(): void {
    const { id, interpreter, notices } = this.context;
    const { journal, resumedAt, rules, skips } = interpreter;
    if (isResyncPending(this.context)) return;
    const skipped = Object.entries(skips.all ?? {}).map(([index, seed]) => ({ index: Number(index), seed }));
    for (const { index, seed } of [...rules.inEffect, ...skipped]) {
      if (index > resumedAt || (journal.find({ seedLow: seed }, index) ?? SKIPPED) === SKIPPED) continue;
      const message =
        `member ${id} had applied the command at index ${index}, and has since loaded a state that skips it. ` +
        "Its effect is lost, although its caller may have the result";
      notices.once({ kind: "command-skipped", message });
    }
  }

  /** Reports the requests of METALRAFT_SKIP that came too late. Call this once the member has caught up. */
  reportIgnored(): void {
    const { interpreter, signal } = this.context;
    // A stop also ends the wait for the machine's queue.
    if (signal.aborted) return;
    for (const value of interpreter.versions.hasBundles ? interpreter.rules.values : []) {
      const entry = entryIn(value);
      if (entry !== undefined && interpreter.verdictOn(...entry) !== "off")
        this.#ignore(value, this.#explainIgnored(...entry));
    }
  }

  #explainIgnored(index: number, seedLow: number): string {
    const { interpreter } = this.context;
    const { journal } = interpreter;
    if (interpreter.hasOutcome({ seedLow }, index) || journal.find({ seedLow }, index) !== undefined)
      return "that command has finished. Remove the value";
    if (index > interpreter.index || journal.covers(index))
      return "this cluster has no such command. The value is mistyped or from another cluster: copy it from the log";
    return `it has passed index ${index}, and has no record of a command there. Check the value, or remove it`;
  }

  /** Waits for the verdicts of a majority: if a majority has finished the command, at least one of them is among those. */
  async #askPeers(index: number, seed: number): Promise<SkipVerdict[]> {
    const { heartbeat, runtime, signal } = this.context;
    for (; !signal.aborted; await sleep(runtime, heartbeat, signal)) {
      const asked = peersToAsk(this.context).ids;
      const statuses = await Promise.all(asked.map((peer) => this.monitor.poll(peer)));
      const verdicts = statuses.flatMap((status) => (status === undefined ? [] : verdictIn(status, index, seed)));
      const hasMajority = isMajority(this.context, (peer) => statuses[asked.indexOf(peer)] !== undefined);
      if (hasMajority || verdicts.some((verdict) => verdict !== "open")) return verdicts;
    }
    throw new StateNeededError(
      `the command at index ${index} is neither skipped nor applied`,
      "start the member again",
    );
  }

  #ignore(value: string, reason: string): void {
    const { id, notices } = this.context;
    notices.once({
      kind: "skip-ignored",
      message: `member ${id} ignores ${JSON.stringify(value)} in ${SKIP_VARIABLE}, because ${reason}`,
    });
  }
}

/** A peer's verdict on a request to skip a command. A peer that has not heard of the request gives none, so it is inferred. */
function verdictIn({ code, resumedAt = 0, skipVerdicts }: ProgramStatus, index: number, seed: number): SkipVerdict {
  return skipVerdicts?.[`${index}.${seed}`] ?? (Math.max(code?.index ?? 0, resumedAt) >= index ? "finished" : "open");
}
