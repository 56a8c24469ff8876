/** Which storage ids a member takes from a peer. */

import { expect, test } from "vitest";
import { newStorages } from "../../../host/member/storage-ids.js";

test("a peer is believed about other members only if it contradicts no known id", () => {
  const known = { 1: 10 };
  expect(newStorages(known, { 1: 10, 2: 20, 3: 30 }, 2)).toEqual({ 2: 20, 3: 30 });
  expect(newStorages(known, { 1: 11, 2: 20, 3: 30 }, 2)).toEqual({ 2: 20 });
});

test("a known id gives way only to a later one that a leader has accepted", () => {
  const known = { 1: 10, 2: -20, 3: -30 };
  expect(newStorages(known, { 1: 11, 2: 21, 3: -29 }, 1)).toEqual({});
  expect(newStorages(known, { 1: -11, 2: -21 }, 3)).toEqual({ 1: -11, 2: -21 });
});
