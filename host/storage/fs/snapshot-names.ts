/** The names of snapshot files. They often share a directory with a log. */

const NAME = /^snapshot-(\d{16})\.snap$/;
const PARTIAL = /^snapshot-\d{16}\.\d+\.new$/;

export function snapshotFile(directory: string, index: number): string {
  return `${directory}/snapshot-${String(index).padStart(16, "0")}.snap`;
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
