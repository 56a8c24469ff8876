/** A write on a connection that the application has kept, outside of any handler, would change only this member. */

import { outline } from "./sql-text.js";

/** These match the outline of a statement that writes, at most up to the name of its table. */
const WRITES = [
  "(?:(?:INSERT(?: OR \\w+)?|REPLACE) INTO|UPDATE(?: OR \\w+)?|DELETE FROM|(?:CREATE|ALTER|DROP) (?!TEMP)\\w+) [^ ]+",
  "^PRAGMA (?:[^ ]+ \\. )?(?:user_version|application_id)(?= )",
  "^ANALYZE\\b",
  // It may renumber rows.
  "^VACUUM(?: main)?$",
];
const WRITE = new RegExp(`^(?:WITH .*? )?(${WRITES.join("|")})`, "is");

/** The start of a statement that writes, without any values; undefined if it only reads. */
export function findWrite(sql: string): string | undefined {
  return WRITE.exec(outline(sql))?.[1];
}

export function refuseStrayWrite(write: string): never {
  throw new TypeError(
    `${write} is outside a command, so it would change only this member's database. Write only in commands, and ` +
      "await every statement that follows a timer or I/O",
  );
}
