// Better Auth writes its SQL with Kysely. This dialect runs each statement as one call of the machine.
import * as kysely from "kysely";
import type { Replica } from "metalraft/replica";
import type { machine } from "../machine.ts";

export function createDialect({ commands, queries }: Replica<typeof machine>): kysely.Dialect {
  async function executeQuery<Row>({ sql, parameters, query }: kysely.CompiledQuery) {
    // Visitors choose some of these values, and the log keeps even a command that fails.
    if (JSON.stringify(parameters).length > 10_000) throw new Error("the login's values are too long");
    const statement = { sql, parameters: [...parameters] };
    if (!/^(Insert|Update|Delete)/.test(query.kind)) return { rows: (await queries.loginRead(statement)) as Row[] };
    const [{ rows, changes }] = await commands.loginWrite([statement]);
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
