/** The tables of counters that `--verbose` adds to a report. */

const NAME_WIDTH = 36;
const COUNT_WIDTH = 12;

/** Formats tables of counters, given by their titles, as lines; none unless `verbose`. */
export function counterTables(
  verbose: boolean,
  tables: Readonly<Record<string, Readonly<Record<string, number>>>>,
): string[] {
  if (!verbose) return [];
  const names = Object.values(tables).flatMap((counts) => Object.keys(counts));
  const width = Math.max(NAME_WIDTH, ...names.map(({ length }) => length));
  return Object.entries(tables).flatMap(([title, counts]) => [
    `${title}:`,
    ...Object.entries(counts)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, count]) => `  ${name.padEnd(width)}${`${count}`.padStart(COUNT_WIDTH)}`),
  ]);
}
