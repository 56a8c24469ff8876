/** The eviction of addresses from the bounded map. */

import { expect, test } from "vitest";
import { RecentAddresses } from "../../../../host/server/net/recent-addresses.js";

test("remembers the latest addresses, and any that is heard of again and again", () => {
  const addresses = new RecentAddresses<number>(10);
  for (let name = 0; name < 100; name++) {
    addresses.set("busy", (addresses.get("busy") ?? 0) + 1);
    addresses.set(String(name), name);
    const latest = Array.from({ length: Math.min(name + 1, 9) }, (_, ago) => name - ago);
    expect(latest.map((one) => addresses.get(String(one)))).toEqual(latest);
  }
  expect(addresses.get("busy")).toBe(100);
});

test("forgets those that have been quiet for longest", () => {
  const addresses = new RecentAddresses<number>(10);
  for (let name = 0; name < 100; name++) addresses.set(String(name), name);
  const known = Array.from({ length: 100 }, (_, name) => addresses.get(String(name))).filter(
    (one) => one !== undefined,
  );
  expect(known).toEqual([80, 81, 82, 83, 84, 85, 86, 87, 88, 89, 90, 91, 92, 93, 94, 95, 96, 97, 98, 99]);
});
