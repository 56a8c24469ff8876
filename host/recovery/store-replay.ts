/**
 * The replay of a server's log in a recovery. Its result becomes the new cluster's first snapshot, so the recovery can
 * raise the revision as a restore does, and can say beforehand what the dropped entries cost.
 *
 * Guards (kv/guard.ts) need care. If a dropped entry changed the users, no later guard matches the replayed revision of
 * the users. From then on, the replay skips only the entries that the log itself shows to have been outdated.
 */

import { decodeLimited, KvCommandError } from "../kv/command.js";
import type { PendingTxn } from "../kv/executor.js";
import { guarded, guardOf, unguarded } from "../kv/guard.js";
import { commandIn, KvMachine, type KvResult } from "../kv/machine.js";
import { decodeRequest, isRequest, kindOfRequest, type StoreRequest, StoreRequestError } from "../kv/request.js";
import type { TxnOperation } from "../kv/types.js";
import type { SurvivingLog } from "../node/stand-ins.js";
import { storeStandIns } from "./store-stand-ins.js";

const COMPARISON_FAILS = "a comparison fails";

/** The consequences of a recovery for a key-value server. */
export interface StoreForecast {
  /** The intact entries after a dropped one that fail. Some of them may have failed in the old cluster too. */
  readonly failing: readonly { readonly index: number; readonly request: string; readonly reason: string }[];
  /** Whether the cluster has asked for a login, and the recovered one will not. */
  readonly losesLogin: boolean;
  /** Whether the revision jumps as in a restore. It does not with `keepsRevisions`, nor among boards. */
  readonly raisesRevision: boolean;
}

export interface StoreReplay {
  readonly machine: KvMachine;
  readonly forecast: StoreForecast;
}

/** The facts that a server's directory records outside its log. */
export interface RecordedFacts {
  readonly clusterVersion: number | undefined;
  readonly hasUsers: boolean;
}

/** @param state the machine's part of the snapshot before the log; no pieces if there is none */
export function replayStore(log: SurvivingLog, state: Iterable<Uint8Array>, recorded: RecordedFacts): StoreReplay {
  const machine = new KvMachine();
  let sink: ReturnType<KvMachine["restoring"]> | undefined;
  for (const piece of state) {
    sink ??= machine.restoring();
    sink.write(piece);
  }
  sink?.end();
  const standIns = [...storeStandIns(log, recorded.clusterVersion)].sort(([a], [b]) => a - b);
  const firstDropped = log.dropped[0]?.first ?? Number.POSITIVE_INFINITY;
  const outdated = outdatedEntries(log);
  const failing: StoreForecast["failing"][number][] = [];
  /**
   * Whether the dropped entries are known to have changed the users, and whether they may have turned the login off.
   */
  let haveUsersChanged = false;
  let mayBeOpen = false;
  let gaps = 0;
  for (const { command, index } of log.commands()) {
    for (; standIns[0] !== undefined && standIns[0][0] < index; standIns.shift()) apply(machine, ...standIns[0]);
    if (index < firstDropped) {
      apply(machine, index, command);
      continue;
    }
    const { authStore } = machine.space;
    for (; index > (log.dropped[gaps]?.last ?? index); gaps++) mayBeOpen = authStore.isEnabled;
    if (authStore.isEnabled && outdated.has(index)) continue;
    const { entry, revision } = unguarded(command);
    haveUsersChanged ||= revision > authStore.revision || (revision === 0 && mayBeOpen && authStore.isEnabled);
    const reason = apply(machine, index, haveUsersChanged ? guarded(entry, guardOf(authStore)) : command);
    if (reason !== undefined) failing.push({ index, request: describe(commandIn(entry)), reason });
  }
  // The entry that raised the version may be lost. Without a version, there would be no revision to raise.
  if (recorded.clusterVersion !== undefined) machine.space.raise(recorded.clusterVersion);
  const { authStore, counts } = machine.space;
  const losesLogin = recorded.hasUsers && !authStore.isEnabled;
  return { machine, forecast: { failing, losesLogin, raisesRevision: counts } };
}

/**
 * The indexes of the entries that the old cluster has skipped. Between two entries that may have changed the users,
 * their revision was constant, and at least as high as the last guard. So any lower guard was outdated.
 */
function outdatedEntries(log: SurvivingLog): Set<number> {
  const outdated = new Set<number>();
  let run: { readonly index: number; readonly revision: number }[] = [];
  const endRun = () => {
    for (const { index, revision } of run) if (revision < (run.at(-1)?.revision ?? 0)) outdated.add(index);
    run = [];
  };
  let gaps = 0;
  for (const { command, index } of log.commands()) {
    for (; index > (log.dropped[gaps]?.last ?? index); gaps++) endRun();
    if (gaps === 0) continue;
    const { entry, revision } = unguarded(command);
    run.push({ index, revision });
    if (kindOfRequest(commandIn(entry)) === "rules") endRun();
  }
  endRun();
  return outdated;
}

/** Applies an entry completely. Returns why it has failed, or undefined. */
function apply(machine: KvMachine, index: number, entry: Uint8Array): string | undefined {
  let reason: string | undefined;
  machine.listen({
    awaits: () => true,
    respond: (_, outcome) => {
      if (outcome.kind === "error") reason = outcome.error.message;
      if (outcome.kind === "txn" && !hasSucceeded(outcome.result)) reason = COMPARISON_FAILS;
    },
    changed: () => undefined,
    restored: () => undefined,
  });
  const result = machine.apply(entry, { index, term: 0 });
  while (machine.isBusy) machine.proceed();
  return reason ?? failureOf(result);
}

function hasSucceeded({ results, succeeded }: PendingTxn): boolean {
  return succeeded && results.every((one) => one.kind !== "txn" || hasSucceeded(one.result));
}

function failureOf(result: KvResult): string | undefined {
  if (result.kind === "txn") return result.succeeded ? undefined : COMPARISON_FAILS;
  if (result.kind === "rejected") return result.reason;
  if (result.kind === "full") return "the store is full";
  if (result.kind === "outdated") return "the users had changed since it was allowed";
  if (result.kind !== "session") return undefined;
  const { response } = result;
  if (response.kind === "applied") return failureOf(response.result);
  return response.kind === "refused" ? response.reason : undefined;
}

/** The kind of a command, and the keys that it writes. */
function describe(bytes: Uint8Array): string {
  const withKeys = (kind: string, keys: readonly string[]) =>
    [kind, ...keys.map((key) => JSON.stringify(key))].join(" ");
  try {
    if (isRequest(bytes)) {
      const { asked } = decodeRequest(bytes);
      return withKeys(asked.kind === "rules" ? asked.change.kind : asked.kind, keysOf(asked));
    }
    const { command } = decodeLimited(bytes);
    return withKeys(command.kind, command.kind === "txn" ? command.then.map(({ key }) => key) : [command.key]);
  } catch (error) {
    if (error instanceof KvCommandError || error instanceof StoreRequestError) return "unknown";
    throw error;
  }
}

function keysOf(asked: StoreRequest | TxnOperation): string[] {
  if (asked.kind === "txn") return asked.request.success.flatMap(keysOf);
  return asked.kind === "put" || asked.kind === "deleteRange" ? [Buffer.from(asked.request.key).toString()] : [];
}
