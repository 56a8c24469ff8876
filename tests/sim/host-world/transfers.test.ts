import { expect, it } from "vitest";
import { shippedCore } from "../../../host/core/module.js";
import { transferSettings } from "../../../sim/host-world/links/settings.js";
import { TransferWorld } from "../../../sim/host-world/links/transfer-world.js";
import { runWorld } from "../../../sim/host-world/run.js";
import { hostSettings } from "../../../sim/host-world/settings.js";

it.each([
  [1, 500, "snapshot"],
  [1, 150, "copy"],
  [10, 150, "copy"],
])("transfers complete at %i Mbit/s and %i ms, where a new member gets a %s", async (mbit, roundTrip, state) => {
  const settings = transferSettings(1, mbit, roundTrip, state === "copy");
  const world = new TransferWorld(settings);
  const { detail, probes } = await runWorld(world, hostSettings(settings), shippedCore());
  console.log(world.report.join("\n"));
  expect(detail).toBeNull();
  expect(probes).toMatchObject({ "transfers measured": 4, "notice: repaired": 1 });
});
