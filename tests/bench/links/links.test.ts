/** Holds the cells of the manual's tables. A change that improves them should put its new tables there. */

import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { longTest } from "../../support/extent.js";
import { LINKS, measureTransfer, TRANSFERS } from "./members.js";
import { THIS_RELEASE } from "./release.js";
import { failoverTable } from "./tables.js";

const PAGE = readFileSync("docs/reference/performance.md", "utf8");
/** Any change of a member shifts the random times of disks and timers, and decides which datagrams are lost. */
const MARGIN = { factor: 1.1, factorWithLoss: 1.5, seconds: 0.05, megabytes: 0.05 };

longTest.each(Object.entries(LINKS))("no transfer is worse than the manual says: %s", async (name, link) => {
  const row = PAGE.split("\n").find((line) => line.startsWith(`${name}  `)) ?? "";
  const figures = row.slice(name.length).trim().split(/ +/).map(Number);
  const factor = "udp" in link && link.udp.loss > 0 ? MARGIN.factorWithLoss : MARGIN.factor;
  for (const transfer of TRANSFERS) {
    const [seconds = 0, megabytes = 0] = figures.splice(0, 4);
    const cell = await measureTransfer({ transfer, link, subject: THIS_RELEASE, peers: THIS_RELEASE, seed: 1 });
    expect(cell.ms / 1000, transfer).toBeLessThan(factor * seconds + MARGIN.seconds);
    expect(cell.bytes / 1e6, transfer).toBeLessThan(MARGIN.factor * megabytes + MARGIN.megabytes);
    expect(cell, transfer).toMatchObject({ dropped: 0, elections: 0 });
  }
});

it("a client fails over as the manual says", async () => {
  expect(PAGE).toContain(await failoverTable(THIS_RELEASE));
});
