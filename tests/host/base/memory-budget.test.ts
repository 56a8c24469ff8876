/** The total for the memory that is held for clients. */

import { expect, test } from "vitest";
import { MemoryBudget } from "../../../host/base/memory-budget.js";

const MIB = 1 << 20;

test("large reservations leave a quarter for small ones", () => {
  const budget = new MemoryBudget(8 * MIB);
  expect(Array.from({ length: 7 }, () => budget.tryTake(MIB)).lastIndexOf(true)).toBe(5);
  while (budget.tryTake(1024));
  expect(budget.held).toBe(8 * MIB);
});

test("a reservation above the total fits alone, and is released whole", () => {
  const budget = new MemoryBudget(8 * MIB);
  expect([budget.tryTake(100 * MIB), budget.tryTake(100 * MIB)]).toEqual([true, false]);
  budget.give(100 * MIB);
  expect(budget.held).toBe(0);
});
