/** Mutants of `sqliteStore`. The ledger's SQL keeps all rules, and its files meet no power failure, so only tests find them. */

import type { HostMutant, Mutant } from "../mutant.js";

const MUTANTS: readonly Mutant[] = [
  {
    name: "sqlite-batch-not-committed",
    rule: "A batch is committed before its outcomes leave the member.",
    file: "host/machine/sqlite/transactions.ts",
    text: "this.#commit();\n      return result;",
    instead: "return result;",
  },
  {
    name: "sqlite-failed-batch-loses-its-entries",
    rule: "The entries that have run are committed, even if their batch fails after them.",
    file: "host/machine/sqlite/transactions.ts",
    text: "if (!this.connection.isClosed && this.connection.isInTransaction) this.#commit();",
    instead: "",
  },
  {
    name: "sqlite-rolled-back-commands-lost",
    rule: "Commands that a later statement has rolled back run again.",
    file: "host/machine/sqlite/transactions.ts",
    text: 'for (const step of this.#uncommitted) await this.#runAndCommit(step, "command");',
    instead: "",
  },
  {
    name: "sqlite-deferred-constraint-shared",
    rule: "A database with deferred constraints commits each command alone.",
    file: "host/machine/sqlite/transactions.ts",
    text: "instr(upper(sql), 'DEFERRED') OR ",
    instead: "",
  },
  {
    name: "sqlite-index-not-stored",
    rule: "The index of an entry is committed with its changes.",
    file: "host/machine/sqlite/transaction-scope.ts",
    text: "this.connection.run(STORE_INDEX, this.index);",
    instead: "",
  },
  {
    name: "sqlite-undone-command-kept",
    rule: "An atomic command that throws keeps no change.",
    file: "host/machine/sqlite/transaction-scope.ts",
    text: "this.#ifSavepoint(UNDO);",
    instead: "{}",
  },
  {
    name: "sqlite-undone-command-loses-index",
    rule: "A command that is undone still advances the index.",
    file: "host/machine/sqlite/transaction-scope.ts",
    text: "isReleased && !this.isUndone",
    instead: "isReleased",
  },
  {
    name: "sqlite-unfinished-transaction-kept",
    rule: "A command keeps nothing of a transaction that it has not committed.",
    file: "host/machine/sqlite/transaction-scope.ts",
    text: "this.#hasBegun ||= sql.begins;",
    instead: "",
  },
  {
    name: "sqlite-cache-outlives-schema",
    rule: "A change of the schema empties the statement cache.",
    file: "host/machine/sqlite/statement-cache.ts",
    text: "this.#entries.clear();",
    instead: "",
  },
  {
    name: "sqlite-iterator-shares-statement",
    rule: "A handle leaves no trace in a statement that others have borrowed.",
    file: "host/machine/sqlite/statement-cache.ts",
    text: "shared.borrowers > 1",
    instead: "false",
  },
  {
    name: "sqlite-taken-statement-stays-cached",
    rule: "A statement that a handle has taken for itself leaves the cache.",
    file: "host/machine/sqlite/statement-cache.ts",
    text: "this.#entries.delete(shared.key);",
    instead: "{}",
  },
  {
    name: "sqlite-image-ignores-log",
    rule: "An image has the pages that are still in the write-ahead log.",
    file: "host/machine/sqlite/image.ts",
    text: "logged === moved",
    instead: "true",
  },
  {
    name: "sqlite-image-takes-oldest-page",
    rule: "An image has the newest copy of each page.",
    file: "host/machine/sqlite/image.ts",
    text: "let frame = 0; frame < frames; frame++",
    instead: "let frame = frames - 1; frame >= 0; frame--",
  },
  {
    name: "sqlite-image-not-pinned",
    rule: "A read transaction keeps later changes out of an image.",
    file: "host/machine/sqlite/database-file.ts",
    text: "if (this.#pins === 0) {",
    instead: "if (false) {",
  },
  {
    name: "sqlite-rehearsal-committed",
    rule: "A rehearsal changes nothing.",
    file: "host/machine/sqlite/schema/migration.ts",
    text: 'if (kind === "migration") ',
    instead: "",
  },
  {
    name: "sqlite-rebuild-cascades",
    rule: "Foreign keys are off while a migration rebuilds a table.",
    file: "host/machine/sqlite/schema/migration.ts",
    text: 'raw.exec("PRAGMA foreign_keys = OFF");',
    instead: "",
  },
  {
    name: "sqlite-keys-stay-off",
    rule: "The pragmas of a migration end with it.",
    file: "host/machine/sqlite/schema/migration.ts",
    text: "settings.restore();",
    instead: "",
  },
  {
    name: "sqlite-migration-leaves-orphans",
    rule: "A migration must satisfy the foreign keys.",
    file: "host/machine/sqlite/schema/migration.ts",
    text: "if (orphans === undefined) return;",
    instead: "return;",
  },
  {
    name: "sqlite-edited-migrations-accepted",
    rule: "A list of migrations must begin with those that have run.",
    file: "host/machine/sqlite/schema/migration-list.ts",
    text: "digest !== applied[each]?.digest",
    instead: "false",
  },
];

const SYNC_MUTANTS: readonly Mutant[] = [
  {
    name: "sqlite-restored-file-not-synced",
    rule: "A restored database is durable before it replaces the old one.",
    file: "host/machine/sqlite/files.ts",
    text: "await syncHandle(file);",
    instead: "void syncHandle;",
  },
  {
    name: "sqlite-restored-name-not-synced",
    rule: "The name of a restored database is durable before the restore ends.",
    file: "host/machine/sqlite/files.ts",
    text: "await fileSystem.syncFolder(",
    instead: "void fileSystem.syncFolder(",
  },
];

export const SQLITE_MUTANTS: readonly HostMutant[] = [
  ...MUTANTS.map((mutant) => ({ ...mutant, tests: ["tests/host/machine/sqlite/store.test.ts"] })),
  ...SYNC_MUTANTS.map((mutant) => ({ ...mutant, tests: ["tests/host/machine/sqlite/power-failures.test.ts"] })),
];
