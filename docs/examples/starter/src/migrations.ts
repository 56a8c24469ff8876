// To change the schema, append a migration. A release that edits or reorders those that have run is refused.
export const migrations = [
  // AUTOINCREMENT never reuses an id, which the outbox relies on.
  `CREATE TABLE bookings (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL, seats INTEGER NOT NULL);
   CREATE TABLE outbox (
     id INTEGER PRIMARY KEY AUTOINCREMENT, text TEXT NOT NULL, created INTEGER NOT NULL,
     due INTEGER NOT NULL, attempts INTEGER NOT NULL DEFAULT 0, error TEXT
   );
   CREATE INDEX outbox_due ON outbox (due);`,
];
