/** Node for arm64 under QEMU, beside members on this computer's processor. */

import { expect, test } from "vitest";
import { ARM64_MODULES, ARM64_NODE } from "../../../host/tools/testing/systems.mjs";
import { ListCluster } from "./list-cluster.js";

const ON_ARM64 = { node: ARM64_NODE, env: { NODE_PATH: ARM64_MODULES } };

test("a member on arm64 catches up, completes a quorum, and leaves a directory that opens on this processor", async () => {
  const cluster = await ListCluster.plan();
  const [system] = await Promise.all([cluster.start(1, ON_ARM64), cluster.start(2), cluster.start(3)]);
  expect(system).toBe("linux arm64");
  await cluster.write(1, 20);
  await cluster.end(1, "SIGKILL");
  await cluster.write(2, 60);
  await cluster.start(1, ON_ARM64);
  await cluster.expectNothingLost();
  await cluster.end(3, "SIGKILL");
  await cluster.write(1, 20);
  await cluster.end(1, "SIGKILL");
  await Promise.all([cluster.start(1), cluster.start(3)]);
  await cluster.expectNothingLost();
});
