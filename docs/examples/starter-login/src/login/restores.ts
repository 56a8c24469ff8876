// A backup holds sessions and reset links that their users may have ended since. So a restore ends all of them.
import type { Replica } from "metalraft/replica";
import type { machine } from "../machine.ts";

// This is a migration, so do not edit it.
export const eraTable = "CREATE TABLE login_era (era INTEGER NOT NULL); INSERT INTO login_era VALUES (0);";

/** A restore or a recovery raises the Raft term by at least this much, and so begins a new era. */
const TERMS_PER_ERA = 1_000_000;

/** Ends the sessions and links of an earlier era. Any member may repeat this: only the first time has an effect. */
export async function endRestoredSessions(replica: Replica<typeof machine>, signal: AbortSignal) {
  const read = { sql: "SELECT era FROM login_era", parameters: [] };
  const [stored] = (await replica.queries.loginRead(read, { signal })) as { era: number }[];
  // After a query, this member knows the leader's term.
  const era = Math.floor(replica.node.term / TERMS_PER_ERA);
  if (era <= stored.era) return;
  const statements = ["DELETE FROM session", "DELETE FROM verification", `UPDATE login_era SET era = ${era}`];
  const once = statements.map((sql) => ({ sql: `${sql} WHERE (SELECT era FROM login_era) < ?`, parameters: [era] }));
  await replica.commands.loginWrite(once, { signal });
}
