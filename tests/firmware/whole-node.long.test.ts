/** An emulated board loses its power again and again while it writes. */

import { expect, it } from "vitest";
import { whyNoBoards } from "../../host/cli/boards/emulated-board.js";
import { Random } from "../../sim/base/random.js";
import { boardOf } from "./lone-board.js";

const INCARNATIONS = 25;
/** The longest that an incarnation lasts once the board leads, in ms: some ten writes. */
const LONGEST_MS = 100;
/** A bound on hanging, in ms. */
const TIMEOUT_MS = 600_000;

it.skipIf(whyNoBoards() !== undefined)(
  "what was acknowledged is there, whenever the power was cut",
  async () => {
    const { board, leads } = await boardOf();
    const random = new Random(1);
    let acknowledged = 0;
    let tried = 0;
    for (let incarnation = 0; incarnation < INCARNATIONS; incarnation++) {
      await board.start();
      await leads();
      const found = Number(/^value \d+ (\d+)$/.exec(await board.ask("get count"))?.[1] ?? 0);
      expect(found).toBeGreaterThanOrEqual(acknowledged);
      expect(found).toBeLessThanOrEqual(tried);
      const cut = new Promise((resolve) => setTimeout(resolve, random.below(LONGEST_MS))).then(() => board.kill());
      for (let response = ""; response !== "gone"; ) {
        tried += 1;
        response = await board.ask(`put count ${tried}`);
        if (response.startsWith("ok ")) acknowledged = tried;
      }
      await cut;
    }
    expect(acknowledged).toBeGreaterThan(INCARNATIONS);
  },
  TIMEOUT_MS,
);
