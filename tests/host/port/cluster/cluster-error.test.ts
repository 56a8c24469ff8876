/** The message of an unknown outcome. */

import { expect, test } from "vitest";
import { outcomeUnknown } from "../../../../host/port/cluster/cluster-error.js";

test("however many parts pass on that an outcome is unknown, it is said once", () => {
  const first = outcomeUnknown("the leader is gone", "read the key");
  const { message } = outcomeUnknown(`an earlier attempt was not answered, and now ${first.message}`, "send it again");
  expect(message).toBe(
    "an earlier attempt was not answered, and now the leader is gone. It may or may not have taken effect: send it again",
  );
});
