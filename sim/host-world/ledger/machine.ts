/** The ledger: a list of unique numbers. A command that is lost, repeated or reordered shows in its state. */

import { concat } from "../../../host/machine/byte-stream.js";
import { decodeData, encodeData } from "../../../host/machine/codec.js";
import { defineDurableMachine } from "../../../host/machine/durable.js";
import type { CommandContext, Machine, QueryContext } from "../../../host/machine/machine.js";
import { defineMachine } from "../../../host/machine/plain.js";
import type { InputSchema } from "../../../host/machine/schema.js";

/** With a timer, the command `mark` is due whenever its item would make the length a multiple of this. */
export const MARK_PERIOD = 5;

/** The command and the query of the careless caller. */
export const REFUSE = "refuse";
const ANY_CALLER: InputSchema = { "~standard": { version: 1, vendor: "ledger", validate: (value) => ({ value }) } };

export interface Ledger {
  items: number[];
  /** The sum of the indexes at which a {@link Drift} was in effect. Clients never see it. */
  drift?: number;
}

/** Between these indexes, a member computes another state than the others (splits.ts). */
export interface Drift {
  readonly first: number;
  readonly last: number;
  /** It also gives each length as text. */
  readonly changesOutcomes: boolean;
}

/** A durable store that outlives its processes. It syncs each transaction, so it may be ahead of the log. */
export interface LedgerFile extends Ledger {
  index: number;
}

/** One release of the ledger's program. */
export interface LedgerCode {
  readonly version: number;
  /** Its migration destroys the state, and then throws. */
  readonly isMigrationBroken?: boolean;
  /** The same in every second call of a process, so that it passes a rehearsal. */
  readonly isMigrationFlaky?: boolean;
  /** Its migration blocks the process, each member for another time. */
  readonly isMigrationSlow?: boolean;
  /** @param runs how often this process has begun a slow migration */
  onSlowMigration?(runs: number): void;
  readonly lacksPrevious?: boolean;
  /** From this index on, its `previous` is not the code that was deployed: it gives each length as text. */
  readonly previousWrongFrom?: number | undefined;
  /** The same for its own commands. */
  readonly wrongFrom?: number | undefined;
  /** It has the command `added`, which does what `append` does. */
  readonly hasAdded?: boolean;
  /** Set for a bundle. Each length that it returns has this many leading zeros. */
  readonly style?: number;
  /** Set for a bundle with a faulty handler, which it tells from all others (bad-releases.ts). */
  readonly defect?: number;
  readonly hasTimer?: boolean;
  readonly drifts?: readonly Drift[];
  /** It declares `caller`, and has {@link REFUSE}. */
  readonly hasCallers?: boolean;
  /** Whether the command at an index has another result than with other releases. */
  isEdited?(index: number): boolean;
}

/** The digest of a release; undefined if it is no bundle. */
export function digestOf({ defect, hasAdded, isMigrationBroken, style, version }: LedgerCode): string | undefined {
  // METALRAFT_SKIP expects the form of a real digest.
  if (defect !== undefined) return defect.toString(16).padStart(16, "0");
  return style === undefined ? undefined : `v${version}s${style}${hasAdded ? "a" : ""}${isMigrationBroken ? "b" : ""}.`;
}

/** Copies its input into an error, as applications do. */
function refuse(_: Ledger, input: { reason?: string; coupon?: string }, { caller = null }: QueryContext): never {
  throw Object.assign(new Error(input.reason ?? "no such coupon"), { code: input.coupon?.toUpperCase() }, input, {
    by: caller,
  });
}

/** Members send hashes of their commands' source texts. A bundler changes those texts, and would change the digest of a run with them. */
function withoutSources<Commands extends object>(commands: Commands): Commands {
  return Object.fromEntries(Object.entries(commands).map(([name, handler]) => [name, handler.bind(null)])) as Commands;
}

/** @param define makes the machine of an earlier version */
function definitionOf(code: LedgerCode, define: (code: LedgerCode) => Machine) {
  const { hasAdded, hasCallers, hasTimer, isEdited, isMigrationBroken, isMigrationFlaky, lacksPrevious, version } =
    code;
  const append = (ledger: Ledger, item: number, { index }: CommandContext) => {
    const length = ledger.items.push(item) * (isEdited?.(index) ? -1 : 1);
    const drift = code.drifts?.find(({ first, last }) => first <= index && index <= last);
    if (drift !== undefined) ledger.drift = (ledger.drift ?? 0) + index;
    const isWrong = drift?.changesOutcomes || index >= (code.wrongFrom ?? Number.POSITIVE_INFINITY);
    if (!code.style) return isWrong ? `${length}` : length;
    // A wrong result has another type and the same text, so only the members see the difference.
    const text = `${"0".repeat(code.style)}${length}`;
    return isWrong ? [text] : text;
  };
  const mark = (ledger: Ledger, _: unknown, context: CommandContext) =>
    append(ledger, -1 - ledger.items.length, context);
  const due = { mark: ({ items }: Ledger) => ((items.length + 1) % MARK_PERIOD === 0 ? items.length : undefined) };
  let migrations = 0;
  const migrate = (old: unknown) => {
    migrations++;
    if (code.isMigrationSlow) code.onSlowMigration?.(migrations);
    const fails = isMigrationBroken || (isMigrationFlaky && migrations % 2 === 0);
    if (!fails) return old as Ledger;
    (old as Ledger).items.length = 0;
    throw new Error("the migration is broken");
  };
  return {
    name: "ledger",
    version,
    ...(version > 1 && { migrate }),
    ...(version > 1 &&
      !lacksPrevious && {
        previous: define({
          ...code,
          version: version - 1,
          isMigrationBroken: false,
          isMigrationFlaky: false,
          isMigrationSlow: false,
          wrongFrom: code.previousWrongFrom,
          previousWrongFrom: undefined,
        }),
      }),
    ...(hasTimer && { due }),
    ...(hasCallers && { caller: ANY_CALLER }),
    commands: withoutSources({
      append,
      ...(hasCallers && { [REFUSE]: refuse }),
      ...(hasTimer && { mark }),
      ...(hasAdded && { added: append }),
    }),
    queries: { items: ({ items }: Ledger) => items, ...(hasCallers && { [REFUSE]: refuse }) },
  };
}

export function plainLedger(code: LedgerCode): Machine {
  return defineMachine({ ...definitionOf(code, plainLedger), initial: (): Ledger => ({ items: [] }) }) as Machine;
}

/** @param isAlive whether the process can still write the file */
export function durableLedger(code: LedgerCode, file: LedgerFile, isAlive: () => boolean): Machine {
  const save = ({ drift, index, items }: LedgerFile) =>
    isAlive() && Object.assign(file, { drift, index, items: [...items] });
  return defineDurableMachine({
    ...definitionOf(code, (earlier) => durableLedger(earlier, file, isAlive)),
    open: (): LedgerFile => structuredClone(file),
    appliedIndex: ({ index }: LedgerFile) => index,
    async transaction(store: LedgerFile, index, apply) {
      await apply();
      store.index = index;
      save(store);
    },
    snapshot: (store: LedgerFile) => [encodeData(store)],
    async restore(store: LedgerFile, snapshot) {
      const pieces: Uint8Array[] = [];
      for await (const piece of snapshot) pieces.push(piece);
      save(Object.assign(store, { drift: undefined }, decodeData(concat(pieces))));
    },
  }) as Machine;
}
