/**
 * Follows the values of all foreign keys from script to script, to find rows that lose their parent and get another.
 */

import { isStoreFailure } from "../../store-errors.js";
import { type Queryable, selectRows } from "../driver.js";
import { quoteName } from "../sql-text.js";

/** The columns of all foreign keys. A key that names no columns of its parent refers to the primary key. */
const KEY_COLUMNS = `(SELECT child.name AS child, id, seq, lower("table") AS parent, "from",
    coalesce("to", (SELECT name FROM pragma_table_info("table") WHERE pk = seq + 1), '') AS "to"
  FROM sqlite_master child, pragma_foreign_key_list(child.name) WHERE child.type = 'table')`;

type KeyColumn = Record<"child" | "parent" | "from" | "to", string> & Record<"id" | "seq", number>;

interface ForeignKey {
  /** The dependent table and its first column. */
  readonly source: string;
  readonly parent: string;
  /** The values that have a parent row. */
  readonly valid: Set<string>;
  /** The values that had one before an earlier script. */
  readonly lost: Set<string>;
}

export class References {
  #keys: ForeignKey[] = [];

  constructor(private readonly db: Queryable) {
    this.findReusedKey();
  }

  /** Call this after each script. Returns the name of a table in which a lost parent row has got a successor. */
  findReusedKey(): string | undefined {
    const before = this.#keys;
    const columns = selectRows<KeyColumn>(this.db, ["child", "id", "seq", "parent", "from", "to"], KEY_COLUMNS);
    this.#keys = [];
    for (const { child, from, id, parent } of columns.filter(({ seq }) => seq === 0)) {
      const key: ForeignKey = { source: `${child}.${from}`, parent, valid: new Set(), lost: new Set() };
      // The script may have renamed either table.
      const earlier = before.filter((each) => each.source === key.source || each.parent === parent);
      const values = this.#readValues(columns.filter((each) => each.child === child && each.id === id));
      for (const { hasParent, value } of values ?? []) {
        const wasLost = earlier.some(({ lost }) => lost.has(value));
        if (hasParent && wasLost) return parent;
        if (hasParent) key.valid.add(value);
        else if (wasLost || earlier.some(({ valid }) => valid.has(value))) key.lost.add(value);
      }
      this.#keys.push(values ? key : { ...key, lost: new Set(earlier.flatMap(({ lost }) => [...lost])) });
    }
    return undefined;
  }

  /** Reads the values of one foreign key; undefined while its parent table is missing, as during a rebuild. */
  #readValues(columns: KeyColumn[]): { value: string; hasParent: number }[] | undefined {
    const [{ child, parent }] = columns as [KeyColumn];
    const names = columns.map(({ from }) => quoteName(from));
    const matches = columns.map(({ to }, at) => `parent.${quoteName(to)} = child.${names[at]}`);
    const values = `(SELECT ${names.map((name) => `hex(${name})`).join(" || ',' || ")} AS value,
        EXISTS (SELECT 1 FROM ${quoteName(parent)} parent WHERE ${matches.join(" AND ")}) AS hasParent
      FROM (SELECT DISTINCT ${names} FROM ${quoteName(child)} WHERE ${names.join(" NOT NULL AND ")} NOT NULL) child)`;
    try {
      return selectRows(this.db, ["value", "hasParent"], values);
    } catch (error) {
      if (isStoreFailure(error)) throw error;
      return undefined;
    }
  }
}
