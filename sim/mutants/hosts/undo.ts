/** Mutants of the undo log, of the checksum of writes, and of the rules by which a replica uses them. */

import type { HostMutant } from "../mutant.js";

type Row = readonly [name: string, rule: string, file: string, text: string, instead: string];

const undo = (name: string) => `host/machine/undo/${name}.ts`;
const [LOG, GUARD, TABLE, ARRAY] = [undo("undo-log"), undo("guard"), undo("table-edits"), undo("array-edits")];
const [COLLECTION, NEW, CHECKSUM] = [undo("collection-guard"), undo("new-objects"), undo("checksum")];
const EXECUTION = "host/replica/state/execution.ts";
const JOURNAL = "host/replica/state/outcome-journal.ts";
const VERSIONS = "host/replica/state/versions.ts";

// biome-ignore format: a table
const IN_WORLDS: readonly Row[] = [
  ["keeps-half-a-command", "A command in memory that throws changes nothing.",
    LOG, "isUndone: undo(run) }", "isUndone: run.hasWrites }"],
  ["keeps-a-querys-writes", "The writes of a query and of a timer's function are undone.",
    LOG, "isUndone = undo(run);", "isUndone = run.hasWrites;"],
  ["before-the-switch", "Entries below the cluster version EXACT keep what a failed command has written.",
    VERSIONS, "isAtomic === true && this.rules.undoesInMemory", "isAtomic === true"],
];

// biome-ignore format: a table
const IN_REPLICAS: readonly Row[] = [
  ["ignores-the-option", "With atomic: false, the writes before an error stay.",
    "host/machine/plain.ts", "isAtomic: atomic,", "isAtomic: true,"],
  ["query-gets-the-state", "A query gets a view of the state.",
    VERSIONS, "this.isAtomic ? undoLog.read", "false ? undoLog.read"],
  ["result-keeps-rows", "A SQLite command whose result cannot be returned changes nothing.",
    EXECUTION, "isAtomic && rules.undoesBadResults", "false"],
  ["result-undone-before-the-switch", "Below the cluster version EXACT, such a command keeps its rows.",
    EXECUTION, "isAtomic && rules.undoesBadResults", "isAtomic"],
  ["replay-ignores-writes", "A replay that writes something else is refused.",
    EXECUTION, "code.isMigratedEarly ? undefined : change.checksum", "undefined"],
  ["early-migration-differs", "The writes to a state that was migrated early are not compared.",
    EXECUTION, "code.isMigratedEarly ? undefined :", ""],
  ["opting-out-differs", "Members can switch atomic off one by one.",
    JOURNAL, "(one & WRITES) === 0 || (other & WRITES) === 0", "false"],
  ["migration-is-guarded", "A migration may change a collection that commands have used.",
    "host/machine/plain.ts", "undoLog.bypass(() => definition.migrate?.(state, from))",
    "definition.migrate?.(state, from)"],
];

// biome-ignore format: a table
const IN_PROGRAMS: readonly Row[] = [
  ["deletes-at-once", "A key that was deleted gets its place back.",
    TABLE, "else if (this.#restore !== undefined)", "else if (this.table)"],
  ["key-keeps-its-place", "A key that is deleted and set again moves to the end.",
    TABLE, "this.tail === undefined && this.hidden?.has(key) !== true", "this.hidden?.has(key) !== true"],
  ["array-in-the-wrong-order", "An array's steps are undone in reverse.",
    ARRAY, "this.#steps.reverse()", "this.#steps"],
  ["misses-dates", "Writes to dates and bytes are undone.",
    undo("leaf-guard"), "if (current.run !== undefined) this.edit();", ""],
  ["new-object-gets-a-view", "A command finds the very object that it has inserted.",
    GUARD, " || current.run?.inserted?.has(value) === true", ""],
  ["set-leaks-its-members", "A loop over a Set gets views of its members.",
    COLLECTION, "if (isObject(admitted)) this.#addIterator();", ""],
  ["set-shows-deleted-members", "A Set without its own iterator hides no members.",
    COLLECTION, " || !this.#hasIterator) this.saveWhole()", ") this.saveWhole()"],
  ["state-keeps-views", "The state holds no views.",
    LOG, "newObjects?.dropViews(run);", ""],
  ["result-has-deleted-keys", "A result lacks the keys that its command has deleted.",
    LOG, "run.hasDeletions ? copyOf(result) :", ""],
  ["result-is-undone", "A query's result is not changed by the undoing.",
    LOG, "run.hasWrites ? copyOf(result) :", ""],
  ["clone-refuses-views", "A handler can pass the state to structuredClone.",
    LOG, "globalThis.structuredClone = cloneViews;", ""],
  ["stays-frozen", "Freezing a part of the state lasts until the handler returns.",
    undo("proxy-guard"), "Link.set(this.raw, undefined);", "void 0;"],
];

// biome-ignore format: a table
const IN_CORNERS: readonly Row[] = [
  ["stores-instances", "The state takes no instance of a class.",
    NEW, "if (kept.#problem !== undefined) throw notPlainError(kept.#problem);", ""],
  ["refuses-passing-instances", "An instance that a command has replaced again is no reason to refuse it.",
    NEW, "values.filter((value) => inserted.has(value))", "inserted"],
  ["frozen-object-keeps-views", "A frozen object enters the state without its views.",
    NEW, "for (const { edits } of guards) edits?.replace(convert);", ""],
  ["error-is-undone", "An error has the values that its command has seen.",
    LOG, "error: detach(error)", "error"],
  ["stray-write-to-a-map", "A collection refuses a write outside a handler.",
    undo("collection-methods"), "(writes || current.run !== undefined)", "current.run !== undefined"],
  ["clone-stays-replaced", "Code outside handlers has the runtime's structuredClone.",
    LOG, "if (replacesClone) globalThis.structuredClone = clone;", ""],
  ["slows-all-sets", "A Set gets an iterator of its own only when it needs one.",
    COLLECTION, "this.#isMap || [...Set.prototype.values.call(raw)].some(isObject)", "true"],
];

// biome-ignore format: a table
const IN_CHECKSUMS: readonly Row[] = [
  ["checksum-ignores-the-row", "Equal writes to different rows have different checksums.",
    LOG, "hashOfChange(raw, writes)", "hashOfChange({}, writes)"],
  ["checksum-ignores-order", "The order of a collection's new keys counts.",
    TABLE, "sum = hashOfWrite(sum, key)", "sum += hashOfWrite(0, key)"],
  ["checksum-sees-identity", "An equal copy in place of an object is no change.",
    TABLE, "hashOfWrite(key, before) === hash", "false"],
  ["checksum-without-budget", "Hashing a written value takes bounded work.",
    CHECKSUM, "object.length <= limit ? object :", "object.length >= 0 ? object :"],
  ["checksum-trusts-old-keys", "A dictionary's checksum does not depend on how large it once was.",
    CHECKSUM, "!Object.hasOwn(object, known[at] as string)", "at < 0"],
];

// biome-ignore format: a table
const IN_LONG_SERIES: readonly Row[] = [
  ["shares-a-moved-step", "An assignment shares no step from before its array's items have moved.",
    ARRAY, "start + count < array.length", "start < 0"],
];

// biome-ignore format: a table
const IN_SNAPSHOTS: readonly Row[] = [
  ["snapshot-fills-holes", "A snapshot keeps holes and Buffers.",
    "host/machine/state-codec.ts", "hasIrregular = true;\n    shared.add(object);", "hasIrregular = object !== undefined;"],
];

// biome-ignore format: a table
const IN_UPGRADES: readonly Row[] = [
  ["snapshot-outruns-the-members", "A snapshot has irregular values only once all members can read them.",
    "host/replica/state/queued-machine.ts", "< ClusterVersion.IRREGULAR_VALUES", "< ClusterVersion.EXACT"],
];

const caughtBy = (rows: readonly Row[], tests: string, more?: Partial<HostMutant>): HostMutant[] =>
  rows.map(([name, rule, file, text, instead]) => ({
    name: `undo-${name}`,
    rule,
    file,
    text,
    instead,
    tests: [tests],
    ...more,
  }));
const ATOMIC = "tests/host/replica/state/atomic.test.ts";
const IRREGULAR = "tests/host/replica/state/irregular-values.test.ts";

export const UNDO_MUTANTS: readonly HostMutant[] = [
  ...caughtBy(IN_WORLDS, ATOMIC, { replicas: true }),
  ...caughtBy(IN_REPLICAS, ATOMIC),
  ...caughtBy(IN_SNAPSHOTS, IRREGULAR, { replicas: true }),
  ...caughtBy(IN_UPGRADES, IRREGULAR),
  ...caughtBy(IN_PROGRAMS, "tests/host/machine/undo/differential.test.ts"),
  ...caughtBy(IN_CORNERS, "tests/host/machine/undo/undo-log.test.ts"),
  ...caughtBy(IN_LONG_SERIES, "tests/host/machine/undo/array-edits.test.ts"),
  ...caughtBy(IN_CHECKSUMS, "tests/host/machine/undo/checksum.test.ts"),
];
