import { expect, it } from "vitest";
import type { Machine } from "../../../../host/index.js";
import { ledgers } from "../machines.js";
import { Bundled } from "../upgrades/bundled.js";
import { shop } from "./shop.js";

it("METALRAFT_SKIP does not undo a slow command whose outcome a power failure has taken", async () => {
  const [cluster, fileOf] = [new Bundled(1), ledgers()];
  const machine = { ...shop(fileOf, () => new Promise((done) => setTimeout(done, 2000))), bundle: "a" } as Machine;
  await cluster.start(machine, 1, { stallTimeout: 1000 });
  const synced = structuredClone(fileOf(1));
  for (const line of ["slow", "acknowledged"]) await cluster.command(1, "add", line);
  const skipValues = /METALRAFT_SKIP=(\S+)$/m.exec(cluster.told)?.slice(1);
  await cluster.crash(1);
  cluster.outcomes.clear();
  Object.assign(fileOf(1), synced);
  await cluster.start(machine, 1, { skipValues });
  expect(await cluster.queryAll("lines")).toEqual([["slow", "acknowledged"]]);
  expect(cluster.told).toContain(`ignores "${skipValues}"`);
});
