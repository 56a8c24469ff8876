// Better Auth writes its SQL with Kysely. This dialect runs each statement as one call of the machine.
import * as kysely from "kysely";
import type { Replica } from "metalraft/replica";
import type { machine } from "../machine.ts";
import { watchReadiness } from "../readiness.ts";
import { endRestoredSessions } from "./restores.ts";

export function createDialect(replica: Replica<typeof machine>): kysely.Dialect {
  const unready = watchReadiness(replica);
  let hasCheckedForRestore = false;
  async function executeQuery<Row>({ sql, parameters, query }: kysely.CompiledQuery) {
    // Visitors choose some of these values, and the log keeps even a command that fails.
    const limit = /^(insert into|update) "account"/.test(sql) ? 200_000 : 10_000; // Accounts hold providers' tokens.
    if (JSON.stringify(parameters).length > limit)
      throw new Error(`the values exceed ${limit} characters, which is the limit in src/login/dialect.ts: ${sql}`);
    // No session or link is read before this.
    if (!hasCheckedForRestore) await endRestoredSessions(replica, unready());
    hasCheckedForRestore = true;
    const statement = { sql, parameters: [...parameters] };
    if (!/^(Insert|Update|Delete)/.test(query.kind))
      return { rows: (await replica.queries.loginRead(statement, { signal: unready() })) as Row[] };
    const [{ rows, changes }] = await replica.commands.loginWrite([statement], { signal: unready() });
    return { rows: rows as Row[], numAffectedRows: BigInt(changes) };
  }
  function refuse(): never {
    throw new Error("each statement is a separate call, so there are no transactions or streams");
  }
  const acquireConnection = async () => ({ executeQuery, streamQuery: refuse });
  return {
    createDriver: () => Object.assign(new kysely.DummyDriver(), { acquireConnection, beginTransaction: refuse }),
    createAdapter: () => new kysely.SqliteAdapter(),
    createQueryCompiler: () => new kysely.SqliteQueryCompiler(),
    createIntrospector: (db) => new kysely.SqliteIntrospector(db),
  };
}
