/**
 * Finds where the application's own modules read a clock, a random number or a file that the bundle does not pin.
 * This is a search for the usual spellings, which cannot tell a command from a log line. So it only gives warnings.
 */

import { SourceMap } from "node:module";

const ADVICE = {
  clock: "which reads each member's own clock: take the time from the command's context, as in new Date(context.now)",
  random: "which gives each member another value: use context.random(), or pass the value in the input",
  file:
    "which leads to files that the bundle does not pin: " +
    "locate them from import.meta.dirname, and add them with --include",
};

/** @param name as users write it */
type Rule = readonly [kind: keyof typeof ADVICE, name: string, pattern: RegExp];

const CRYPTO = ["randomUUID", "randomBytes", "randomInt", "randomFill", "randomFillSync", "getRandomValues"];

/** For the built code, in which a call of an imported function may be `(0, node_crypto_exports.randomUUID)()`. */
const CODE_RULES: readonly Rule[] = [
  ["clock", "new Date()", /(?<=\bnew )(globalThis\.)?Date\(\)/g],
  ["clock", "Date()", /(?<![\w$.]|new )Date\(\)/g],
  ["clock", "Date.now()", /\bDate\.now\b/g],
  ["clock", "performance.now()", /\b(\w+\.)?performance\.now\b/g],
  ["clock", "process.hrtime()", /\b\w*process\w*\.hrtime\b/g],
  ["clock", "process.uptime()", /\b\w*process\w*\.uptime\b/g],
  ["clock", "Temporal.Now", /\bTemporal\.Now\b/g],
  ["clock", "DateTime.now()", /\b(\w+\.)?DateTime\.(now|local|utc)\(\)/g],
  ["clock", "dayjs()", /\b(import_)?dayjs\d*([._]default\)?)?\(\)/g],
  ["clock", "moment()", /\b(import_moment\d*\.|moment_)default\)?\(\)/g],
  ["clock", "defaultNow()", /(?<=\.)defaultNow\(\)/g],
  ["random", "Math.random()", /\bMath\.random\b/g],
  ["random", "nanoid()", /\bnanoid\(/g],
  ["random", "uuid()", /\bv[147]_default\b(?!\([^)])/g],
  ...CRYPTO.map((name): Rule => {
    const pattern = String.raw`\b\w*crypto\w*(\(\)|\.webcrypto)?\.${name}\b|\b${name}\b(?=[\w\s,:]*\} = \w*crypto)`;
    return ["random", `crypto.${name}()`, new RegExp(pattern, "g")];
  }),
  ["file", "process.cwd()", /\b\w*process\w*\.cwd\b/g],
  ["file", "path.resolve()", /\b\w*path\w*\.resolve\)?\("[^"/]/g],
];

const SQL_RULES: readonly Rule[] = [
  ["clock", "CURRENT_TIMESTAMP", /\bcurrent_timestamp\b/gi],
  ["clock", "CURRENT_DATE", /\bCURRENT_DATE\b/g],
  ["clock", "CURRENT_TIME", /\bCURRENT_TIME\b/g],
  ["clock", "SQL's 'now'", /\b(date|time|datetime|julianday|unixepoch|strftime)\(('[^']*', ?)?\\?'(now|subsec)/gi],
  ["clock", "unixepoch()", /\bunixepoch\(\)/gi],
  ["random", "SQL's random()", /(?<![\w.])(random\(\)|randomblob\()/gi],
];

/** A call that reads a file, up to its first argument. */
const FILE_READ = /\b(?:\w+\.)*(readFile|readdir|createReadStream|existsSync)(Sync)?\)?\(/g;
/** A text, or a `join` that begins with one. A store's own files begin with its directory instead. */
const FIXED_PATH = /^\s*((\(0, )?[\w.]*join\)?\(\s*)?("|`[^$])/;
/** The entry of a statement in the source map lies before its indentation and its opening parentheses. */
const TOKEN_PREFIX = /^[\s(]*(0, )?$/;
/** esbuild keeps some comments, each on lines of its own. */
const COMMENT = /^\s*(\/\/|--|\*|\/\*(?!.*\*\/.))/;

export interface Read {
  readonly name: string;
  readonly advice: string;
  /** In the source file, from 1 on. */
  readonly line: number | undefined;
}

/** A stretch of the built code that comes from one module. */
export interface Section {
  readonly path: string;
  readonly code: string;
  /** In the built code, from 0 on. */
  readonly firstLine: number;
}

export class ReadFinder {
  #map: SourceMap | undefined;

  constructor(private readonly sourceMap: string) {}

  *inCode({ code, firstLine, path }: Section): Generator<Read> {
    const variables = new Map([...code.matchAll(/^var (\w+) = (.*)/gm)].map(([, name, value]) => [name, value]));
    const lines = code.split("\n");
    for (const [at, text] of lines.entries()) {
      const files = [...text.matchAll(FILE_READ)].flatMap(({ 0: call, 1: name, 2: suffix = "", index }) => {
        const argument = text.slice(index + call.length) || (lines[at + 1] ?? "");
        const isFixed = FIXED_PATH.test(variables.get(/^\s*(\w+)[,)]/.exec(argument)?.[1]) ?? argument);
        return isFixed ? { name: `${name}${suffix}()`, advice: ADVICE.file, index } : [];
      });
      for (const match of [...matchesIn(text, CODE_RULES), ...files]) {
        const { isToken, line } = this.#originOf(path, firstLine + at, text.slice(0, match.index));
        if (isToken) yield { ...match, line };
      }
      for (const match of matchesIn(text, SQL_RULES)) {
        const { isToken, line } = this.#originOf(path, firstLine + at, text.slice(0, match.index));
        if (!isToken) yield { ...match, line };
      }
    }
  }

  /**
   * The source map has an entry for the start of each name, and none within a string. That tells code from text.
   * @param before the line up to the match
   */
  #originOf(path: string, line: number, before: string) {
    this.#map ??= new SourceMap(JSON.parse(this.sourceMap));
    const entry = this.#map.findEntry(line, before.length);
    if (!("originalLine" in entry)) return { isToken: false, line: undefined };
    return {
      isToken: entry.generatedLine === line && TOKEN_PREFIX.test(before.slice(entry.generatedColumn)),
      // A compiled module may have a source map of its own, which leads to another file.
      line: [path, encodeURI(path)].includes(entry.originalSource) ? entry.originalLine + 1 : undefined,
    };
  }
}

export function readsInSql(sql: string): Read[] {
  return sql.split("\n").flatMap((text, at) => matchesIn(text, SQL_RULES).map((match) => ({ ...match, line: at + 1 })));
}

function matchesIn(line: string, rules: readonly Rule[]) {
  if (COMMENT.test(line)) return [];
  return rules.flatMap(([kind, name, pattern]) =>
    [...line.matchAll(pattern)].map(({ index }) => ({ name, advice: ADVICE[kind], index })),
  );
}
