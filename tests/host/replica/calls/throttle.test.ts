import { expect, it } from "vitest";
import { Throttle } from "../../../../host/replica/calls/throttle.js";

it("work passes a throttle at once after a quiet time, then gets a tenth of the time, and never waits over a second", () => {
  const throttle = new Throttle({ now: () => 0 });
  const delays = [50, 5, 1000].map((ms) => {
    throttle.charge(ms);
    return throttle.delay;
  });
  expect(delays).toEqual([0, 50, 1000]);
});
