/** Sees the SQL and the authorizer of the function that opens a connection. It has the connection before the store can wrap it. */

const METHODS = ["prepare", "exec", "pragma", "run", "query", "createTagStore", "setAuthorizer"] as const;

export interface OpeningCall {
  readonly method: (typeof METHODS)[number];
  readonly text: string;
  readonly result: unknown;
}

/**
 * Opens a connection, and records the calls on it, by wrapping the methods of its class meanwhile.
 * @returns the new connection, and the calls on it
 */
export function observeOpening<Database>(prototype: object, connect: () => Database): [Database, OpeningCall[]] {
  let calls: (OpeningCall & { readonly db: unknown })[] | undefined = [];
  const originals = METHODS.map((method) => [method, Reflect.get(prototype, method) as unknown] as const);
  for (const [method, original] of originals) {
    if (typeof original !== "function") continue;
    Reflect.set(prototype, method, function (this: unknown, ...args: unknown[]) {
      const result = original.apply(this, args);
      calls?.push({ db: this, method, text: `${method === "pragma" ? "PRAGMA " : ""}${args[0]}`, result });
      return result;
    });
  }
  try {
    const opened = connect();
    return [opened, calls.filter(({ db }) => db === opened)];
  } finally {
    // The application may have bound a wrapper, which must collect no more.
    calls = undefined;
    for (const [method, original] of originals) if (original !== undefined) Reflect.set(prototype, method, original);
  }
}
