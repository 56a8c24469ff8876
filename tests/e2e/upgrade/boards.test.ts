/** Boards and servers of the previous release beside those of this one. */

import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { byExtent } from "../../support/extent.js";
import { type Kind, ServeCluster, type StartOptions } from "../../support/processes/cluster.js";
import { Kept } from "../../support/processes/kept.js";
import { RELEASES } from "./older.js";

const ALL = [1, 2, 3];
const KINDS: Kind[][] = [
  ["board", "board", "board"],
  ["server", "board", "board"],
  ["board", "server", "server"],
];
const CASES = byExtent({
  quick: KINDS.slice(0, 2).map((kinds) => ({ kinds, isEncrypted: kinds.includes("server") })),
  all: KINDS.flatMap((kinds) => [false, true].map((isEncrypted) => ({ kinds, isEncrypted }))),
});

async function plan({ isEncrypted, kinds }: (typeof CASES)[number]) {
  const cluster = await ServeCluster.mixed(...kinds);
  const kept = new Kept(cluster);
  const datagramKey = join(cluster.directory, "datagrams.key");
  writeFileSync(datagramKey, randomBytes(32).toString("hex"));
  const start = (id: number, release: StartOptions = {}) =>
    cluster.start(id, { first: ALL, ...release, ...(isEncrypted && { datagramKey }) });
  let writes = 0;
  /** Writes while each member leads in turn, and while each is down. */
  const exercise = async () => {
    for (const id of ALL) {
      await cluster.transfer(ALL, id);
      await kept.write(`key-${writes++ % 16}`, `${writes}`);
      const others = ALL.filter((other) => other !== id);
      await cluster.kill(id);
      await kept.write(`key-${writes++ % 16}`, `${writes}`, others);
      await cluster.start(id);
    }
    await kept.expectOn(ALL);
  };
  const replace = async (id: number, release?: StartOptions) => {
    await cluster.kill(id);
    await start(id, release);
    await exercise();
  };
  return { cluster, exercise, replace, start };
}

describe.each(CASES)("$kinds, encrypted: $isEncrypted", (one) => {
  it.each(RELEASES)("upgrade from $name node by node, go back, and keep their identity", async ({ older }) => {
    const { cluster, exercise, replace, start } = await plan(one);
    await Promise.all(ALL.map((id) => start(id, older)));
    await exercise();
    await replace(1);
    await replace(2);
    await replace(1, older);
    await replace(3);
    await replace(1);
    const identity = await cluster.identity();
    await replace(2, older);
    await replace(2);
    expect(await cluster.identity()).toBe(identity);
  });
});
