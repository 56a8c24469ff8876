/**
 * A board whose core traps, or breaks one of its own rules: it says so, with its id and the core's digest, goes on from its
 * flash, and has lost nothing that was acknowledged. The faults come from a build of the node that fails when it is told to.
 */

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { shippedCore } from "../../host/core/module.js";
import { BOARD } from "../support/processes/board.js";
import { ServeCluster } from "../support/processes/cluster.js";
import { eventually } from "../support/processes/harness.js";

const FAILING = join(dirname(BOARD), "metalraft-node-faults");
const IDS = [1, 2, 3];
const WRITES = 20;

const FAULTS = [
  ["test-trap", "the core trapped"],
  ["test-invariant", "an invariant of the core is broken"],
] as const;

async function threeBoards(program: string): Promise<ServeCluster> {
  const cluster = await ServeCluster.mixed("board", "board", "board");
  await Promise.all(IDS.map((id) => cluster.start(id, { first: IDS, program })));
  return cluster;
}

describe.skipIf(!existsSync(FAILING)).each(FAULTS)("a board that is told %s", (fault, sentence) => {
  it.each(["the leader", "a follower"])("says so, starts again and rejoins with nothing lost: %s", async (which) => {
    const cluster = await threeBoards(FAILING);
    for (let i = 0; i < WRITES; i++) await cluster.onConsole(IDS, `put key${i} before ${i}`);
    const leader = await cluster.leader(IDS);
    const failing = cluster.firmware(which === "the leader" ? leader : (leader % IDS.length) + 1);
    const before = await failing.status();

    failing.tell(fault);
    await cluster.onConsole(IDS, "put key0 after");
    await eventually("the restart", () => failing.lives === 2 || undefined);
    expect(failing.log).toContain(`node ${failing.id}: ${sentence}`);
    expect(failing.log).toContain(`core ${shippedCore().sha256}`);
    await cluster.onConsole(IDS, "put key1 after");

    await cluster.sameState();
    const after = await failing.status();
    expect(after?.keys).toBe(WRITES);
    expect(after?.term).toBeGreaterThanOrEqual(before?.term ?? 0);
    for (const id of IDS) {
      for (let i = 0; i < WRITES; i++) expect(await cluster.local(id, `key${i}`)).toBe(i < 2 ? "after" : `before ${i}`);
      expect(cluster.firmware(id).lives).toBe(id === failing.id ? 2 : 1);
    }
  });
});

const COMPILED = join(dirname(BOARD), "../posix-wasm2c/metalraft-node-faults");

it.skipIf(!existsSync(COMPILED))(
  "a compiled core traps when it reaches beyond its memory, and the board starts again",
  async () => {
    const cluster = await threeBoards(COMPILED);
    await cluster.onConsole(IDS, "put key before");
    const leader = cluster.firmware(await cluster.leader(IDS));
    leader.tell("test-trap");
    await eventually("the restart", () => leader.lives === 2 || undefined);
    expect(leader.log).toMatch(/the core trapped.*out of bounds memory access/);
    await cluster.onConsole(IDS, "put key after");
  },
);
