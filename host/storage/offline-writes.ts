/** Writes to the log of a node that does not run. */

import type { EntryPosition } from "../traits/machine.js";
import type { Recovered, Storage } from "../traits/storage.js";

/** Opens a storage, lets `write` change it, and closes it when that is durable. */
export async function writeOffline(storage: Storage, write: (found: Recovered) => void): Promise<void> {
  let settle: (error?: Error) => void = () => undefined;
  const written = new Promise<void>((resolve, reject) => {
    settle = (error) => (error === undefined ? resolve() : reject(error));
  });
  // Handled below, unless something else failed first.
  written.catch(() => undefined);
  const durable = (sequence: number) => {
    if (sequence === storage.written) settle();
  };
  try {
    write(await storage.open({ durable, failed: settle }));
    storage.sync();
    durable(storage.durable);
    await written;
  } finally {
    await storage.close();
  }
}

/** Lets an empty log begin after a backup's snapshot. A node that cannot read that snapshot would otherwise take the log for its whole history. */
export function beginLogAfter(storage: Storage, { index, term }: EntryPosition): Promise<void> {
  return writeOffline(storage, () => {
    storage.writeHardState({ term, vote: 0 });
    storage.compact(index);
  });
}
