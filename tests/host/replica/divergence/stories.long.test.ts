import { it, onTestFailed } from "vitest";
import { byExtent } from "../../../support/extent.js";
import { Story } from "./story.js";

const SEEDS = Number(process.env["METALRAFT_SEEDS"] ?? byExtent({ quick: 40, all: 300 }));

it.each(Array.from({ length: SEEDS }, (_, at) => at + 1))(
  "no state is lost without an order, and one group serves (seed %i)",
  async (seed) => {
    const story = new Story(seed);
    onTestFailed(() => console.log([story.steps.join(", "), story.told].join("\n")));
    await story.tell();
  },
);
