/** Transfers finish on any link that can carry them, and do not flood it. */

import { expect, it } from "vitest";
import { byExtent } from "../../support/extent.js";
import { carry, drawLoad } from "./random.js";

const SEEDS = byExtent({ quick: 200, all: 2000 });
const SEEDS_PER_TEST = 100;
/**
 * The most that both nodes may send, as a multiple of the payloads. The window shrinks on delay and not on loss, so a
 * router with a short queue drops many datagrams.
 */
const MAX_MULTIPLE = { tcp: 1.1, udp: 1.5, udpWithQueue: 5 };

it.each(Array.from({ length: SEEDS / SEEDS_PER_TEST }, (_, index) => 1 + index * SEEDS_PER_TEST))(
  "all transfers finish on random links, with few repeats: seeds from %i",
  async (first) => {
    for (let seed = first; seed < first + SEEDS_PER_TEST; seed++) {
      const load = drawLoad(seed);
      const { udp } = load.link;
      const kind = udp === undefined ? "tcp" : udp.queueBytes === undefined ? "udp" : "udpWithQueue";
      const { failures, multiple } = await carry(load);
      const name = `seed ${seed}, ${load.transfers.length} transfers on ${JSON.stringify(load.link)}`;
      expect(failures, name).toBe(0);
      expect(multiple, name).toBeLessThan(MAX_MULTIPLE[kind]);
    }
  },
);

it.each([
  { count: 10, bytes: 50_000, mbit: 1, roundTrip: 150, jitter: 20 },
  { count: 30, bytes: 50_000, mbit: 2, roundTrip: 80, jitter: 30 },
  { count: 3, bytes: 1_000_000, mbit: 0.5, roundTrip: 450, jitter: 100 },
])("$count responses fill a link of $mbit Mbit/s with $jitter ms of jitter", async ({ bytes, count, ...shape }) => {
  const { jitter, mbit, roundTrip } = shape;
  const transfers = Array.from({ length: count }, () => ({ at: 0, bytes, from: 1, isResponse: true }) as const);
  const outcome = await carry({ seed: 1, link: { mbit, roundTrip, udp: { jitter, loss: 0 } }, transfers });
  expect(outcome.failures).toBe(0);
  expect(outcome.multiple).toBeLessThan(1.15);
  expect(outcome.ms).toBeLessThan((1.2 * count * bytes) / (125 * mbit));
});
