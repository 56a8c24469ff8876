/** The ledger: a list of unique numbers. A command that is lost, repeated or reordered shows in its state. */

import { concat } from "../../../host/machine/byte-stream.js";
import { decodeData, encodeData } from "../../../host/machine/codec.js";
import { defineDurableMachine } from "../../../host/machine/durable.js";
import type { CommandContext, Machine, MaybePromise, QueryContext } from "../../../host/machine/machine.js";
import { defineMachine } from "../../../host/machine/plain.js";
import type { InputSchema } from "../../../host/machine/schema.js";
import { guardOfView } from "../../../host/machine/undo/guard.js";
import { withoutPadding } from "../kernel/renewals.js";

/** The error of the timer's command `mark` if it runs before its time, or after it was cancelled. */
export const NOT_DUE = "the timer is not due";
/** The name of the command and of the query that the careless caller uses. */
export const REFUSE = "refuse";
const ANY_CALLER: InputSchema = { "~standard": { version: 1, vendor: "ledger", validate: (value) => ({ value }) } };
/** The ms for which the outbox's command `failed` postpones an item. */
const POSTPONED_MS = 200;
/** A durable ledger's snapshot has pieces of this size, so that a copy takes several requests. */
const PIECE_BYTES = 100;

export interface Ledger {
  items: number[];
  /** The version whose shape the state has. Migrations add to it, so one that is repeated or left out shows. */
  shape: number;
  /** The sum of the indexes at which a {@link Drift} was in effect. Clients never see it. */
  drift: number;
  /** The time at which the timer's command `mark` is due; 0 if it is not. */
  dueAt: number;
  /** The outbox's items, each with the time from which it is due. */
  mail: { readonly id: number; readonly at: number }[];
}

/** The ledger in memory. */
export interface PlainLedger extends Ledger {
  /** The index that {@link REFUSE} writes before it throws. It stays only below `ClusterVersion.EXACT`. */
  refusedAt: number;
  /** A hole and a Buffer, whose loss no comparison would notice. An earlier release takes no snapshot of them. */
  seats?: Uint8Array[];
}

export function hasLostHole(ledger: unknown): boolean {
  const { seats } = ledger as PlainLedger;
  return seats !== undefined && (0 in seats || !Buffer.isBuffer(seats[1]));
}

/** A span of indexes in which a member computes another state than the others. */
export interface Drift {
  readonly first: number;
  readonly last: number;
  /** Whether the member's results also have another type. Their text stays, so only members see the difference. */
  readonly changesOutcomes: boolean;
  /** Set if only the bundle with this digest is affected. */
  readonly bundle?: string | undefined;
}

/** A durable store that outlives its processes. It syncs each transaction, so it may be ahead of the log. */
export interface LedgerFile extends Ledger {
  index: number;
}

/** One run of a migration on one member. */
export interface MigrationRun {
  readonly member: number;
  readonly items: readonly number[];
  /** Whether the migration runs at its activation; false for a dry run. */
  readonly isActivation: boolean;
  /** The index of the last entry that the member has begun to apply. */
  readonly index: number;
}

/** One release of the ledger's program. */
export interface LedgerCode {
  readonly version: number;
  /** Decides how many ms a run of the migration takes, what it adds to `Ledger.drift`, and whether it then throws. */
  readonly migration?: ((run: MigrationRun) => { ms: number; fails: boolean; drift?: number }) | undefined;
  /** Whether `initial` of a ledger in memory has a field that no migration sets. */
  readonly forgetsField?: boolean;
  readonly lacksPrevious?: boolean;
  /** Set if the release's `previous` is not the code that was deployed. */
  readonly previousDrift?: Drift | undefined;
  /** Whether the release has the command `added`, which does what `append` does. */
  readonly hasAdded?: boolean;
  /** Set for a bundle: the number of leading zeros in each length that its commands return. */
  readonly style?: number | undefined;
  /** Set for a bundle with a faulty handler or migration, and tells that bundle from all others. */
  readonly defect?: number | undefined;
}

/** A release as one process runs it. */
export interface LedgerProgram extends LedgerCode {
  /** The longest time until the timer is due, in ms. Without it, the ledger has neither a timer nor an outbox. */
  readonly timerMs: number | undefined;
  readonly hasDigest: boolean;
  /** The step from one release's version to the next. With 2, a release of SQLite has two scripts, and needs a copy. */
  readonly stride: number;
  /** Whether the machine declares `caller`, and has {@link REFUSE}. */
  readonly hasCallers: boolean;
  /** Whether the cluster has begun with an earlier release of metalraft, so that a migration may have no pin. */
  readonly startsEarlier: boolean;
  readonly drifts: readonly Drift[];
  /** Whether the command at an index has another result than with other releases. */
  isEdited(index: number): boolean;
  /** Called at the end of the migration. It may throw, and for a store of its own, it may return a promise. */
  readonly onMigrated: ((ledger: Ledger, isOnCopy?: boolean) => MaybePromise<void>) | undefined;
}

export function emptyLedger(shape: number): Ledger {
  return { items: [], shape, drift: 0, dueAt: 0, mail: [] };
}

/** The digest of a release; undefined if it is no bundle. */
export function digestOf({ defect, hasAdded, style, version }: LedgerCode): string | undefined {
  if (style === undefined) return undefined;
  // METALRAFT_SKIP expects the form of a real digest.
  return defect?.toString(16).padStart(16, "0") ?? `v${version}s${style}${hasAdded ? "a" : ""}.`;
}

/** A handler that throws, and copies its input into the error, as applications do. */
function refuse(_: Ledger, input: { reason?: string; coupon?: string }, { caller = null }: QueryContext): never {
  throw Object.assign(new Error(input.reason ?? "no such coupon"), { code: input.coupon?.toUpperCase() }, input, {
    by: caller,
  });
}

/** The ledger's commands, queries and timer for one release. */
export function handlersOf(program: LedgerProgram) {
  const { drifts, hasAdded, hasCallers, isEdited, style, timerMs } = program;
  const own = digestOf(program);
  const push = (ledger: Ledger, item: number, index: number) => {
    const length = ledger.items.push(item) * (isEdited(index) ? -1 : 1);
    const drift = drifts.find(({ bundle = own, first, last }) => bundle === own && first <= index && index <= last);
    if (drift !== undefined) ledger.drift += index;
    const result = style ? `${"0".repeat(style)}${length}` : length;
    return drift?.changesOutcomes ? [result] : result;
  };
  const append = (ledger: Ledger, item: number, { index, now, random }: CommandContext) => {
    // An item may cancel, move or set the timer, and may need a letter.
    const draw = timerMs === undefined ? 1 : random();
    if (draw < 0.05) ledger.dueAt = 0;
    else if (draw < (ledger.dueAt === 0 ? 0.3 : 0.1)) ledger.dueAt = now + Math.floor(random() * (timerMs ?? 0));
    else if (draw < 0.5) ledger.mail.push({ id: item, at: now });
    return push(ledger, item, index);
  };
  const mark = (ledger: Ledger, _: unknown, { index, now }: CommandContext) => {
    if (ledger.dueAt === 0 || now < ledger.dueAt) throw new Error(NOT_DUE);
    ledger.dueAt = 0;
    return push(ledger, -1 - ledger.items.length, index);
  };
  const sent = (ledger: Ledger, { id }: { id: number }) => {
    ledger.mail = ledger.mail.filter((each) => each.id !== id);
  };
  const failed = (ledger: Ledger, { id }: { id: number }, { now }: CommandContext) => {
    ledger.mail = ledger.mail.map((each) => (each.id === id ? { id, at: now + POSTPONED_MS } : each));
  };
  const pending = ({ mail }: Ledger, { limit, now }: { limit: number; now: number }) =>
    mail.filter(({ at }) => at <= now).slice(0, limit);
  const careless = hasCallers && { [REFUSE]: refuse };
  return {
    commands: { append, ...careless, ...(timerMs && { mark, sent, failed }), ...(hasAdded && { added: append }) },
    queries: { items: ({ items }: Ledger, parity?: number) => withParity(items, parity), ...careless, pending },
    due: timerMs ? { mark: ({ dueAt }: Ledger) => dueAt || undefined } : {},
  };
}

/** The even items (parity 0), the odd ones (1), or all of them if the parity is undefined. */
export function withParity(items: readonly number[], parity: number | undefined): number[] {
  return items.filter((item) => parity === undefined || Math.abs(item) % 2 === parity);
}

/**
 * The fields of the machine's definition that do not depend on its store.
 * @param define makes the machine of an earlier version
 */
export function baseOf(program: LedgerProgram, define: (program: LedgerProgram) => Machine) {
  const { drifts, hasCallers, lacksPrevious, previousDrift, stride, version } = program;
  const earlier = {
    ...program,
    version: version - stride,
    onMigrated: undefined,
    previousDrift: undefined,
    forgetsField: false,
  };
  const tags = {
    append: (item: number) => [`${item % 2}`],
    items: (parity?: number) => (parity === undefined ? ["0", "1"] : [`${parity}`]),
  };
  return {
    name: "ledger",
    tags,
    ...(version > 1 &&
      !lacksPrevious && { previous: define({ ...earlier, drifts: previousDrift ? [previousDrift] : drifts }) }),
    ...(hasCallers && { caller: ANY_CALLER }),
  };
}

/** Hides the commands' source texts. Members send hashes of those, so a bundler would change a run's digest. */
export function withoutSources<Commands extends object>(commands: Commands): Commands {
  return Object.fromEntries(Object.entries(commands).map(([name, handler]) => [name, handler.bind(null)])) as Commands;
}

function definitionOf(program: LedgerProgram, define: (program: LedgerProgram) => Machine) {
  const { onMigrated, version } = program;
  const { commands, due, queries } = handlersOf(program);
  const migrate = (old: unknown, from: number) => {
    const ledger = old as Ledger;
    ledger.shape += version - from;
    return (onMigrated?.(ledger)?.then(() => ledger) ?? ledger) as Ledger;
  };
  const handlers = { commands: withoutSources(commands), queries, due };
  return { ...baseOf(program, define), version, ...(version > 1 && { migrate }), ...handlers };
}

export function plainLedger(program: LedgerProgram): Machine {
  const fields = { refusedAt: 0, ...(program.forgetsField && { fees: 0 }) };
  const definition = definitionOf(program, plainLedger);
  const { commands, due, queries } = definition;
  const refuseHalfway = (ledger: PlainLedger, input: object, context: CommandContext) => {
    ledger.refusedAt = context.index;
    wreck(ledger);
    refuse(ledger, input, context);
  };
  const careless = program.hasCallers && {
    commands: { ...commands, ...withoutSources({ [REFUSE]: refuseHalfway }) },
    queries: wrecking(queries),
    due: wrecking(due),
  };
  const seats = () => !program.startsEarlier && { seats: Object.assign([], { 1: Buffer.of(1) }) };
  const initial = (): Ledger => ({ ...emptyLedger(program.version), ...fields, ...seats() });
  return defineMachine({ ...definition, ...careless, initial }) as Machine;
}

/** Makes writes that the oracle would notice. It spares a ledger without the undo log, where they would stay. */
function wreck(ledger: Ledger): void {
  if (guardOfView(ledger) === undefined) return;
  ledger.items.unshift(ledger.items.pop() ?? -1);
  for (const letter of ledger.mail.splice(0, 2)) Object.assign(letter, { at: 0 });
  Reflect.deleteProperty(ledger, "dueAt");
}

/** Lets queries or timers write to the ledger, after they have read it. */
function wrecking<Readers extends object>(readers: Readers): Readers {
  const wrap =
    (reader: (ledger: Ledger, ...rest: unknown[]) => unknown) =>
    (ledger: Ledger, ...rest: unknown[]) => {
      try {
        return structuredClone(reader(ledger, ...rest));
      } finally {
        wreck(ledger);
      }
    };
  return Object.fromEntries(Object.entries(readers).map(([name, reader]) => [name, wrap(reader)])) as Readers;
}

/** The file of a durable ledger, as one process sees it. */
export interface LedgerDisk {
  readonly file: LedgerFile;
  /** Whether the process can still write the file. */
  isAlive(): boolean;
  /** Takes the time of one call of the disk, if any. */
  wait(): Promise<void> | undefined;
  /** If set, draws the bytes that each snapshot begins with. */
  readonly padding?: (() => Uint8Array) | undefined;
}

export function durableLedger(program: LedgerProgram, disk: LedgerDisk): Machine {
  const { file, isAlive, padding, wait } = disk;
  const copyOf = (store: LedgerFile) => ({ ...store, items: [...store.items], mail: [...store.mail] });
  const save = (store: LedgerFile) => isAlive() && Object.assign(file, copyOf(store));
  return defineDurableMachine({
    ...definitionOf(program, (earlier) => durableLedger(earlier, disk)),
    ...(program.hasDigest && { digest: (store: LedgerFile) => ({ ...copyOf(store), index: 0 }) }),
    open: () => copyOf(file),
    initial: (store: LedgerFile) => Object.assign(store, emptyLedger(program.version)),
    appliedIndex: ({ index }: LedgerFile) => index,
    async transaction(store: LedgerFile, index, apply) {
      await apply();
      await wait();
      store.index = index;
      save(store);
    },
    async *snapshot(store: LedgerFile, resume) {
      const bytes = encodeData(store);
      resume();
      if (padding !== undefined) yield padding();
      for (let at = 0; at < bytes.length; at += PIECE_BYTES, await wait()) yield bytes.subarray(at, at + PIECE_BYTES);
    },
    async restore(store: LedgerFile, snapshot) {
      const pieces: Uint8Array[] = [];
      for await (const piece of snapshot) pieces.push(piece);
      const bytes = padding === undefined ? concat(pieces) : withoutPadding(concat(pieces));
      if (bytes === undefined) throw new Error("the snapshot is a mixture of two");
      save(Object.assign(store, decodeData(bytes)));
    },
  }) as Machine;
}
