/** SQL with transactions of its own, inside the replica's. */

import { expect, it } from "vitest";
import { nest } from "../../../host/machine/sqlite/nesting.js";

it.each([
  ["begin immediate transaction; DELETE FROM t; Commit;", "SAVEPOINT metalraft; DELETE FROM t;RELEASE metalraft;"],
  ["\ufeff-- it's first\r\nBEGIN;\r\n/* ; */ END", "SAVEPOINT metalraft;RELEASE metalraft"],
  [
    "CREATE TRIGGER g BEFORE DELETE ON t BEGIN SELECT 1; END; END",
    "CREATE TRIGGER g BEFORE DELETE ON t BEGIN SELECT 1; END;RELEASE metalraft",
  ],
])("turns %j into savepoints", (sql, nested) => {
  expect(nest(sql)).toBe(nested);
});

it.each([
  "INSERT INTO t VALUES ('it''s; COMMIT; --')",
  'SELECT "a; END; b", [c; END; d] FROM t -- ; COMMIT',
  "SAVEPOINT a; ROLLBACK TO a; ROLLBACK TRANSACTION TO a",
  "SELECT CASE WHEN 1 THEN 2 END; VACUUM INTO 'copy.db'",
  "EXPLAIN CREATE TRIGGER g BEFORE DELETE ON t BEGIN SELECT 1; END",
  "explain query plan create temp trigger g before delete on t begin select 1; end",
])("leaves %j alone", (sql) => {
  expect(nest(sql)).toBe(sql);
});
