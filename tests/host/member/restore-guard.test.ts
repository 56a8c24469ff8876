/** When a restored member gives up, because its peers run another cluster. */

import { expect, test } from "vitest";
import { ForeignMajorityError, RestoreGuard } from "../../../host/member/restore-guard.js";

const PEERS = [2, 3, 4, 5];
/** An identity is provisional while its lower half is 0. */
const [RESTORED, FOREIGN] = [7n << 32n, (8n << 32n) + 1n];

test("a restored member goes on as long as a majority can still belong to its cluster", () => {
  const guard = new RestoreGuard({ id: 1, record: { facts: { storages: {} } } as never }, () => RESTORED);
  for (const peer of [2, 3]) {
    expect(guard.accepts(peer, {}, FOREIGN)).toBe(false);
    expect(() => guard.check(PEERS)).not.toThrow();
  }
  guard.accepts(4, {}, FOREIGN);
  expect(() => guard.check(PEERS)).toThrow(ForeignMajorityError);
  expect(guard.accepts(4, {}, RESTORED)).toBe(true);
  expect(() => guard.check(PEERS)).not.toThrow();
});
