/**
 * The directories of three replicas of 0.3.0, with a snapshot and keys. Their last command throws an error whose code has no text, and had
 * stopped each member that applied it.
 */

import { cpSync } from "node:fs";
import { fileURLToPath } from "node:url";
import * as v from "valibot";
import { expect, it, onTestFinished, vi } from "vitest";
import { defineMachine, KeyReusedError, MemoryNetwork, startReplica, UpgradeNeededError } from "../../../host/index.js";
import { ignorePauses } from "../../support/clocks.js";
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

it("a cluster of 0.3.0 opens with its keys, and takes callers once all members run this release", async () => {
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
  await expect(commands.redeem(SPRING, { caller: "ada" })).rejects.toThrow(UpgradeNeededError);

  const last = await start(3);
  expect(await vi.waitFor(() => commands.redeem(SPRING, { caller: "ada" }), { timeout: 60_000 })).toBe(3);
  expect(await commands.redeem(SPRING, { key: "quoted" })).toBe(1);
  await expect(commands.redeem(SPRING, { key: "plain", caller: "ada" })).rejects.toThrow(KeyReusedError);
  expect(await last.queries.buyers()).toEqual(["anybody", "anybody", "ada"]);
});
