/** The names of snapshot files. They often share a directory with a log. */

const NAME = /^snapshot-(\d{16})\.(?:image|snap)$/;
const PARTIAL = /^snapshot-\d{16}\.\d+\.new$/;

/** @param isOld asks for the name that releases up to 2.0.0 gave, and under which `jest -u` deletes the file */
export function snapshotFile(directory: string, index: number, isOld = false): string {
  return `${directory}/snapshot-${String(index).padStart(16, "0")}.${isOld ? "snap" : "image"}`;
}

/** The indexes of the snapshots that have the old name. */
export function oldSnapshotsIn(names: readonly string[]): Set<number> {
  return new Set(names.filter((name) => name.endsWith(".snap")).flatMap((name) => snapshotIndex(name) ?? []));
}

/** The file of a snapshot that is being written; `attempt` distinguishes those with the same index. */
export function partialFile(directory: string, index: number, attempt: number): string {
  return `${directory}/snapshot-${String(index).padStart(16, "0")}.${attempt}.new`;
}

/** The index of the snapshot with this file name; undefined for any other file. */
export function snapshotIndex(name: string): number | undefined {
  const digits = NAME.exec(name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Whether this is the name of a snapshot that was never committed. */
export function isPartial(name: string): boolean {
  return PARTIAL.test(name);
}
