/**
 * The directories of three replicas of 0.3.0, with a snapshot and keys. Their last command throws an error whose code has no text, and had
 * stopped each member that applied it.
 */

import { cpSync } from "node:fs";
import { fileURLToPath } from "node:url";
import * as v from "valibot";
import { expect, it, onTestFinished } from "vitest";
import { defineMachine, KeyReusedError, MemoryNetwork, startReplica } from "../../../host/index.js";
import type { RunningReplica } from "../../../host/replica/replica.js";
import { NEWEST_CLUSTER_VERSION } from "../../../host/replica/state/cluster-version.js";
import { ignorePauses, until } from "../../support/clocks.js";
import { temporaryDirectory } from "../../support/processes/harness.js";

/** The machine that wrote them had no `caller`. */
const coupons = defineMachine({
  name: "coupons",
  caller: v.string(),
  initial: () => ({ buyers: [] as string[] }),
  commands: {
    redeem({ buyers }, { code }: { code: unknown }, { caller }) {
      if (code !== "SPRING") throw Object.assign(new Error("no such coupon"), { code });
      return buyers.push(caller ?? "anybody");
    },
  },
  queries: { buyers: ({ buyers }) => buyers },
});
const SPRING = { code: "SPRING" };

it("a cluster of 0.3.0 opens with its keys, takes callers, and reaches the newest cluster version", async () => {
  ignorePauses();
  const [data, network] = [temporaryDirectory(), new MemoryNetwork()];
  cpSync(fileURLToPath(new URL("0.3.0/coupons", import.meta.url)), data, { recursive: true });
  const start = async (id: number) => {
    const members = { 1: "a", 2: "b", 3: "c" };
    const replica = await startReplica(coupons, { id, members, network, data: `${data}/${id}`, onNotice() {} });
    onTestFinished(() => replica.stop());
    return replica;
  };
  const [{ commands }] = await Promise.all([start(1), start(2)]);
  expect(await commands.redeem(SPRING, { key: "plain" })).toBe(2);
  await expect(commands.redeem({ code: "WINTER" }, { key: "refused" })).rejects.toMatchObject({ code: "WINTER" });
  expect(await commands.redeem(SPRING, { caller: "ada" })).toBe(3);

  const last = await start(3);
  const { versions } = (last as unknown as RunningReplica).operations["context"].interpreter;
  await until(() => versions.clusterVersion === NEWEST_CLUSTER_VERSION);
  expect(await commands.redeem(SPRING, { key: "quoted" })).toBe(1);
  await expect(commands.redeem(SPRING, { key: "plain", caller: "ada" })).rejects.toThrow(KeyReusedError);
  expect(await last.queries.buyers()).toEqual(["anybody", "anybody", "ada"]);
});
