/** Random parts of key-value commands, for property tests. */

import * as fc from "fast-check";

export function arbitraryParts(
  key: fc.Arbitrary<string>,
  value: fc.Arbitrary<Uint8Array>,
  modIndex: fc.Arbitrary<number>,
) {
  return {
    operation: fc.oneof(
      fc.record({ kind: fc.constant("put" as const), key, value }),
      fc.record({ kind: fc.constant("delete" as const), key }),
    ),
    compare: fc.oneof(
      fc.record({ kind: fc.constant("value" as const), key, value }),
      fc.record({ kind: fc.constant("absent" as const), key }),
      fc.record({ kind: fc.constant("modIndex" as const), key, modIndex }),
    ),
  };
}
