/** Line ends of values that are edited in the key browser. */

import { expect, test } from "vitest";
import { withLineEndsOf } from "../../../sim/explorer/line-ends.js";

test("an edited text keeps the line ends that it had, if they were all alike", () => {
  expect(withLineEndsOf("a\r\nb\r\n", "a\n\nc")).toBe("a\r\n\r\nc");
  expect(withLineEndsOf("a\nb", "a\nc\n")).toBe("a\nc\n");
  expect(withLineEndsOf("a", "a\nc")).toBe("a\nc");
  expect(withLineEndsOf("a\r\nb\n", "a\nc\n")).toBeUndefined();
});
