// This is a migration, so do not edit it. If Better Auth needs more, `npm test` prints a migration to append.
export const loginTables = `
  CREATE TABLE user (
    id TEXT PRIMARY KEY NOT NULL, email TEXT NOT NULL UNIQUE, emailVerified INTEGER NOT NULL,
    name TEXT NOT NULL, image TEXT, createdAt DATE NOT NULL, updatedAt DATE NOT NULL);
  CREATE TABLE session (
    id TEXT PRIMARY KEY NOT NULL, userId TEXT NOT NULL REFERENCES user ON DELETE CASCADE, token TEXT NOT NULL UNIQUE,
    ipAddress TEXT, userAgent TEXT, expiresAt DATE NOT NULL, createdAt DATE NOT NULL, updatedAt DATE NOT NULL);
  CREATE TABLE account (
    id TEXT PRIMARY KEY NOT NULL, userId TEXT NOT NULL REFERENCES user ON DELETE CASCADE, providerId TEXT NOT NULL,
    accountId TEXT NOT NULL, password TEXT, scope TEXT, idToken TEXT, accessToken TEXT, accessTokenExpiresAt DATE,
    refreshToken TEXT, refreshTokenExpiresAt DATE, createdAt DATE NOT NULL, updatedAt DATE NOT NULL,
    UNIQUE (providerId, accountId));
  CREATE TABLE verification (
    id TEXT PRIMARY KEY NOT NULL, identifier TEXT NOT NULL, value TEXT NOT NULL,
    expiresAt DATE NOT NULL, createdAt DATE NOT NULL, updatedAt DATE NOT NULL);
  CREATE INDEX session_userId_idx ON session (userId);
  CREATE INDEX session_expiresAt_idx ON session (expiresAt);
  CREATE INDEX account_userId_idx ON account (userId);
  CREATE INDEX verification_identifier_idx ON verification (identifier);
  ALTER TABLE outbox ADD COLUMN recipient TEXT;
  ALTER TABLE outbox ADD COLUMN encrypted INTEGER NOT NULL DEFAULT 0;`;
