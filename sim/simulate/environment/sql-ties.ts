/** Rewrites SQL so that rows that tie in an `ORDER BY` come in a chosen order. No setting of SQLite does that. */

/** Matches SQL's comments, quoted texts and names, words, parameters and punctuation. The empty token is the end. */
const TOKEN = /--.*|\/\*[\s\S]*?(?:\*\/|$)|'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|DISTINCT\s+FROM\b|[\w:@$]+|[();]|$/gi;
const CLAUSES = new Set(["SELECT", "FROM", "RETURNING", "LIMIT", ";"]);
const ENDS_OF_ORDER = new Set(["LIMIT", "RETURNING", "ON", ")", ";", ""]);

/**
 * Adds a last term to the `ORDER BY` of each query. That of a window stays, because its ties have a meaning. So does one inside a result
 * column, whose text may be the column's name.
 */
export function withTieBreaker(sql: string, term: string): string {
  // The text of a view or a trigger would stay in the schema.
  if (sql.match(TOKEN)?.some((token) => token.toUpperCase() === "CREATE")) return sql;
  /** For each open parenthesis, the SQL clause in which it was opened. */
  const outer: string[] = [];
  let clause = "";
  return sql.replace(TOKEN, (token) => {
    const word = token.toUpperCase();
    const endsOrder = clause === "ORDER" && ENDS_OF_ORDER.has(word);
    const isInColumn = outer.includes("SELECT") || outer.includes("RETURNING");
    if (word === "(") outer.push(clause);
    if (word === ")") clause = outer.pop() ?? "";
    else if (word === "(" || endsOrder || CLAUSES.has(word) || (word === "ORDER" && clause === "FROM")) clause = word;
    // The line may end with a comment.
    return endsOrder && !isInColumn ? `\n, ${term} ${token}` : token;
  });
}
