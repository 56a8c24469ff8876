/** The header of a SQLite database that is not encrypted. */

/** The first bytes of a SQLite database. */
export const SQLITE_MAGIC = "SQLite format 3\0";
/** The offsets of the big-endian fields in the header of a SQLite database. */
export const SqliteHeader = { pageBytes: 16, pages: 28, size: 100 } as const;

/** The minimum length of a SQLite database that begins with these bytes; 0 if they begin something else. */
export function databaseBytes(start: Uint8Array): number {
  if (!SQLITE_MAGIC.startsWith(String.fromCharCode(...start.subarray(0, SQLITE_MAGIC.length)))) return 0;
  if (start.length < SqliteHeader.size) return SqliteHeader.size;
  const header = new DataView(start.buffer, start.byteOffset);
  const pageBytes = header.getUint16(SqliteHeader.pageBytes);
  return (pageBytes === 1 ? 65_536 : pageBytes) * header.getUint32(SqliteHeader.pages);
}
