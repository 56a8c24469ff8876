// The login's part of the machine.
import type { Database } from "better-sqlite3";

type Caller = { session: string } | undefined;
type Context = { caller?: Caller; now: number };
type Statement = { sql: string; parameters: unknown[] };

/** Returns the user's id. Call it in every public handler, so that the end of a session also ends its live queries. */
export function userOf(db: Database, caller: Caller) {
  const session = db.prepare<unknown[], { userId: string }>("SELECT * FROM session WHERE id = ?").get(caller?.session);
  if (!session) throw Object.assign(new Error("Please sign in"), { code: "signed-out", expose: true });
  return session.userId;
}

/** Only the server's own calls have no caller. This protects a call that is made public by mistake. */
function checkPrivate(caller: Caller) {
  if (caller) throw new Error("Only the server may make this call");
}

// This call and `loginWrite` run any SQL. They have no schema, because the simulator would invent SQL from it.
export function loginRead(db: Database, { sql, parameters }: Statement, { caller }: { caller?: Caller }) {
  checkPrivate(caller);
  return db.prepare(sql).all(parameters);
}

export const loginCommands = {
  loginWrite(db: Database, statements: Statement[], { caller }: Context) {
    checkPrivate(caller);
    return statements.map(({ sql, parameters }) => {
      const statement = db.prepare(sql);
      const rows = statement.reader ? statement.all(parameters) : [];
      return { rows, changes: statement.reader ? rows.length : statement.run(parameters).changes };
    });
  },
  loginMail(db: Database, { recipient, text }: { recipient: string; text: string }, { caller, now }: Context) {
    checkPrivate(caller);
    const sql = "INSERT INTO outbox (recipient, text, encrypted, created, due) VALUES (?, ?, 1, ?, ?)";
    db.prepare(sql).run(recipient, text, now, now);
  },
  signOut: (db: Database, _: unknown, { caller }: Context) =>
    void db.prepare("DELETE FROM session WHERE id = ?").run(caller?.session),
  /** Signs everyone out, and ends their reset links. Returns the number of sessions. */
  endSessions(db: Database, _: unknown, { caller }: Context) {
    checkPrivate(caller);
    db.prepare("DELETE FROM verification").run();
    return db.prepare("DELETE FROM session").run().changes;
  },
  expireSessions: (db: Database, _: unknown, { now }: Context) =>
    void db.prepare("DELETE FROM session WHERE expiresAt <= ?").run(new Date(now).toISOString()),
};

export function nextExpiry(db: Database) {
  const first = db.prepare<[], string | null>("SELECT min(expiresAt) FROM session").pluck().get();
  return first ? Date.parse(first) : undefined;
}
