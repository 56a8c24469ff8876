/** CRC-32C, native and in JavaScript. */

import { crc32c as native } from "@node-rs/crc32";
import fc from "fast-check";
import { expect, it } from "vitest";
import { crc32c } from "../../../host/base/crc32c.js";
import { portableCrc32c } from "../../../host/base/portable-crc32c.js";

it("the native checksum is used where it can be loaded", () => {
  expect(crc32c).not.toBe(portableCrc32c);
});

it("the checksum in JavaScript equals the native one", () => {
  expect(portableCrc32c(new TextEncoder().encode("123456789"))).toBe(0xe3069283);
  const property = fc.property(
    fc.uint8Array({ maxLength: 100 }),
    fc.nat(3),
    fc.nat(0xffffffff),
    (bytes, skipped, initial) => {
      expect(portableCrc32c(bytes.subarray(skipped), initial)).toBe(native(bytes.subarray(skipped), initial));
    },
  );
  fc.assert(property, { seed: 1 });
});
