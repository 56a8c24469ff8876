/** Durations and sizes with units. */

import { expect, test } from "vitest";
import { Argument, Option } from "#included/commander";
import { positiveNumber, wholeNumber } from "../../../../host/cli/flags/flags.js";
import { acceptUnits } from "../../../../host/cli/flags/units.js";

function parse(flag: string, text: string): unknown {
  const option = new Option(flag).argParser(wholeNumber(1, Number.MAX_SAFE_INTEGER));
  acceptUnits(option);
  return option.parseArg?.(text, undefined);
}

test.each([
  ["--heartbeat <ms>", "250", 250],
  ["--heartbeat <ms>", "1.1s", 1100],
  ["--timeout <seconds>", "1h30m", 5400],
  ["--minutes <n>", "2h", 120],
  ["--quota-bytes <n>", "2GiB", 2 ** 31],
  ["--quota-bytes <n>", "512Mi", 2 ** 29],
  ["--quota-bytes <n>", "1.5 MB", 1_500_000],
  ["--memory <MiB>", "8GiB", 8192],
])("%s reads %s", (flag, text, expected) => {
  expect(parse(flag, text)).toBe(expected);
});

test("an argument takes units too", () => {
  const argument = new Argument("<seconds>").argParser(wholeNumber(1, 1000));
  acceptUnits(argument);
  expect(argument.parseArg?.("2m", undefined)).toBe(120);
});

test("a flag that takes fractions takes every number of a smaller unit", () => {
  const option = new Option("--minutes <n>").argParser(positiveNumber(60));
  acceptUnits(option);
  for (const seconds of [1, 2, 5, 70]) expect(option.parseArg?.<number>(`${seconds}s`, 0)).toBeCloseTo(seconds / 60, 5);
});

test.each([
  ["--timeout <seconds>", "1500ms", "That is 1.5 s. Give a whole number"],
  ["--timeout <seconds>", "5GiB", "The units are ms, s, m, h and d"],
  ["--quota-bytes <n>", "2G", "The units are B, KiB"],
  ["--quota-bytes <n>", "1,5GiB", "Give a whole number"],
  ["--nodes <n>", "5s", "Give a whole number"],
])("%s refuses %s", (flag, text, message) => {
  expect(() => parse(flag, text)).toThrow(message);
});
