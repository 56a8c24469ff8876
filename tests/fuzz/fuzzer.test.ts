/** The fuzzer finds faults, and its targets still fit their parsers. The fuzzing itself is `npm run fuzz`. */

import { expect, test } from "vitest";
import { log } from "./file-targets.js";
import { fuzz, type Target } from "./fuzzer.js";
import { TARGETS } from "./targets.js";

test("a parser that trusts a length is found out, and the finding repeats by itself", async () => {
  const trusting: Target = {
    samples: () => [Buffer.of(2, 10, 20)],
    parse: (input) => input.length > 0 && input.readUInt8(input.readUInt8(0)) >= 0,
  };
  const { finding } = await fuzz(trusting, 1, 0, 100);
  expect(finding?.error).toBeInstanceOf(RangeError);
  expect((await fuzz(trusting, 1, finding?.number ?? 0, 1)).finding?.input).toEqual(finding?.input);
});

test.each(Object.entries(TARGETS))("%s accepts its samples, and survives a few mutations", async (_, target) => {
  const { accepted, finding } = await fuzz(target, 1, 0, 50);
  expect(finding).toBeUndefined();
  expect(accepted).toBeGreaterThan(0);
});

test("a record of the log whose index is beyond 2^53 is damage", async () => {
  expect(await fuzz(log, 1, 183, 1)).toEqual({ accepted: 0, refused: 1, finding: undefined });
});
