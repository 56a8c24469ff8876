/** The data directories that replicas of this process have open. With `development`, a start takes one over. */

import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import type { Replica } from "../api.js";
import { notAloneError } from "./lone-start.js";

/** The replica of each open directory. Other copies of the library read this, so its shape must stay. */
type Owners = Map<string, Promise<Pick<Replica, "members" | "stop" | "stopped"> | undefined>>;

const OWNERS = Symbol.for("metalraft.directories");
const shared = globalThis as { [OWNERS]?: Owners };

/** Starts a replica on a directory. With `takesOver`, it first awaits and stops the earlier ones there. */
export function startIn(directory: string, takesOver: boolean, start: () => Promise<Replica>): Promise<Replica> {
  shared[OWNERS] ??= new Map();
  const owners = shared[OWNERS];
  const path = realPathOf(resolve(directory));
  const earlier = owners.get(path);
  const takeOver = async () => {
    const replica = await earlier;
    if (replica !== undefined && replica.members.length > 1) throw notAloneError();
    // A stop that fails still releases the directory, as a crash does.
    await replica?.stop().catch(() => undefined);
    return start();
  };
  const starting = takesOver ? takeOver() : start();
  const owner = starting.catch(() => earlier);
  owners.set(path, owner);
  void owner.then(async (replica) => {
    await replica?.stopped;
    if (owners.get(path) === owner) owners.delete(path);
  });
  return starting;
}

/** The real path of a directory that may not exist yet. */
function realPathOf(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  return dirname(path) === path ? path : join(realPathOf(dirname(path)), basename(path));
}
