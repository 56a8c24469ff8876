/** Reads the text of SQL as far as the store needs: its statements, and their outermost words. */

export const COMMENT = /--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)/g;
const QUOTED = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]/;
/** Matches a semicolon, or a quoted text or a comment, in which a semicolon ends nothing. */
const SEPARATOR = new RegExp(`;|${QUOTED.source}|${COMMENT.source}`, "g");
const TOKEN = new RegExp(`${COMMENT.source}|(?:${QUOTED.source})+|[\\w$\\u0080-\\uffff]+|[().]`, "g");
const ANY_TOKEN = new RegExp(`\\s+|${TOKEN.source}|.`, "g");
const PARAMETER = new RegExp(`(\\?\\d*|[:@$][\\w$\\u0080-\\uffff]+)|${TOKEN.source}`, "g");
const TRIGGER = /^(EXPLAIN\s+(QUERY\s+PLAN\s+)?)?CREATE\s+(TEMP(ORARY)?\s+)?TRIGGER\b/i;

/** Splits a script into statements, which give the script again if joined with semicolons. A trigger is one part. */
export function splitScript(sql: string): string[] {
  const statements: string[] = [];
  let [start, partStart, isInTrigger] = [0, 0, false];
  for (const { 0: token, index } of sql.matchAll(SEPARATOR)) {
    if (token !== ";") continue;
    const words = sql.slice(partStart, index).replace(COMMENT, " ").trim();
    partStart = index + 1;
    isInTrigger = isInTrigger ? words.toUpperCase() !== "END" : TRIGGER.test(words);
    if (isInTrigger) continue;
    statements.push(sql.slice(start, index));
    start = partStart;
  }
  return [...statements, sql.slice(start)];
}

/**
 * The words and dots of a statement outside of parentheses, with one space between them. Quoted text gets double quotes, and its spaces
 * become NUL, so that it stays one word.
 * @example
 * outline("INSERT INTO temp.[ids] (id) VALUES (1)"); // 'INSERT INTO temp . "ids" VALUES'
 */
export function outline(statement: string): string {
  const words: string[] = [];
  let depth = 0;
  for (const [token] of statement.trimStart().matchAll(TOKEN)) {
    if (token === "(" || token === ")") depth += token === "(" ? 1 : -1;
    else if (depth > 0 || /^[-/]/.test(token)) continue;
    else words.push(/^['"`[]/.test(token) ? `"${token.slice(1, -1).replaceAll(" ", "\0")}"` : token);
  }
  return words.join(" ");
}

/** The words, quoted texts, dots and parentheses of a script, each with its position. */
export function wordsOf(sql: string): { readonly word: string; readonly index: number }[] {
  return [...sql.matchAll(TOKEN)].flatMap(({ 0: word, index }) => (/^[-/]/.test(word) ? [] : [{ word, index }]));
}

/** A text in parentheses, including those. */
export interface Group {
  /** The word before it, in lower case. */
  readonly after: string;
  readonly index: number;
  readonly text: string;
}

/** The groups of a script, in the order in which they end. */
export function groupsOf(sql: string): Group[] {
  const groups: Group[] = [];
  const open: Omit<Group, "text">[] = [];
  let last = "";
  for (const { word, index } of wordsOf(sql)) {
    if (word === "(") open.push({ after: last.toLowerCase(), index });
    const group = word === ")" ? open.pop() : undefined;
    if (group !== undefined) groups.push({ ...group, text: sql.slice(group.index, index + 1) });
    last = word;
  }
  return groups;
}

/** Splits CREATE INDEX into the terms in its parentheses, without their order, and the condition after them. */
export function parseIndex(sql: string): { readonly terms: string[]; readonly condition: string } {
  const parts: string[] = [];
  let depth = 0;
  let hasEnded = false;
  for (const token of allTokensOf(sql)) {
    if (token === ")") depth--;
    const separates: boolean = !hasEnded && depth === (token === "," ? 1 : 0) && /^[(,)]$/.test(token);
    if (token === "(") depth++;
    hasEnded ||= separates && token === ")";
    parts.push(separates ? "" : (parts.pop() ?? "") + (/^(--|\/\*)/.test(token) ? " " : token));
  }
  const terms = parts.slice(1, -1).map((term) => term.replace(/\b(ASC|DESC)\s*$/i, ""));
  const [, condition = "1"] = /^\s*WHERE\b(.*)/is.exec(parts.at(-1) ?? "") ?? [];
  return { terms, condition };
}

/** Like {@link tokensOf}, with the white space and the comments. */
export function allTokensOf(sql: string): string[] {
  return sql.match(ANY_TOKEN) ?? [];
}

/** The words, quoted texts and symbols of a script. The stored digests of migrations depend on this result. */
export function tokensOf(sql: string): string[] {
  return allTokensOf(sql).filter((token) => !/^(\s|--|\/\*)/.test(token));
}

/** A statement with NULL in place of each parameter. */
export function withoutParameters(statement: string): string {
  return statement.replace(PARAMETER, (text, parameter) => (parameter === undefined ? text : " NULL "));
}

/** Replaces the statements of a script. */
export function mapScript(script: string, replace: (statement: string) => string): string {
  return splitScript(script).map(replace).join(";");
}

/** The name that a word of an {@link outline} stands for. */
export function nameOf(word: string): string {
  return word.startsWith('"') ? word.slice(1, -1).replaceAll("\0", " ") : word;
}

export function quoteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
