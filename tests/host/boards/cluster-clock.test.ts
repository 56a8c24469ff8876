/** The time of Node member 1 among the voters 2 and 3, and the learner 4. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ClusterClock } from "../../../host/boards/cluster-clock.js";
import { MemberRole } from "../../../host/core/abi.js";

const DATE = Date.UTC(2030, 0);
const YEAR = 365 * 86_400_000;

beforeEach(() => void vi.useFakeTimers({ now: DATE, toFake: ["Date", "performance"] }));
afterEach(() => void vi.useRealTimers());

function member() {
  const machine = { time: 0, due: Number.POSITIVE_INFINITY };
  const members = () => [{ id: 1 }, { id: 2 }, { id: 3 }, { id: 4, roles: MemberRole.LEARNER }];
  const node = { isLeader: false, status: { id: 1, leader: 2 }, members };
  return { machine, clock: new ClusterClock(node as never, machine) };
}

test("a leader continues the boards' clock, and loses no time in commits", () => {
  const { clock, machine } = member();
  // The member has run for longer than the boards.
  vi.advanceTimersByTime(10_000);
  expect(clock.show().clock).toBe(0);
  clock.receive(3, { clock: 1000, date: 0 });
  for (const stamp of [1100, 1300, 1500]) {
    vi.advanceTimersByTime(100);
    expect(clock.now()).toBe(stamp);
    vi.advanceTimersByTime(100);
    machine.time = stamp;
    clock.advance();
  }
});

test("only the leader moves a clock that is set", () => {
  const { clock } = member();
  clock.receive(3, { clock: 9000, date: 0 });
  clock.receive(2, { clock: 5000, date: 0 });
  clock.receive(3, { clock: 9000, date: 0 });
  expect(clock.show()).toEqual({ clock: 5000, date: DATE, isSettled: false, isDate: false });
});

test.each([
  ["its own date near the majority's", [DATE - 900, 0], DATE],
  ["its own date 30 s from the majority's", [DATE - 30_000, 0], DATE],
  ["the majority's date beyond that", [DATE - 30_001, 0], DATE - 30_001],
  ["its own date beside one that is wrong", [DATE + YEAR, DATE], DATE],
  ["the majority's date if its own is ahead", [DATE - YEAR, DATE - YEAR], DATE - YEAR],
  ["the majority's date if its own is behind", [DATE + YEAR, DATE + YEAR], DATE + YEAR],
  ["no date that only a learner shares", [0, 0, DATE], 7000],
])("a leader stamps %s", (_, dates, stamp) => {
  const { clock } = member();
  for (const [at, date] of dates.entries()) clock.receive(at + 2, { clock: 7000, date });
  expect(clock.now()).toBe(stamp);
});

test.each([
  [30_000, 0],
  [30_001, 500],
  [YEAR, 500],
])("with the date %i ms behind the last stamp, 500 ms count as %i", (behind, elapsed) => {
  const { clock, machine } = member();
  clock.receive(2, { clock: 0, date: DATE });
  machine.time = DATE + 500 + behind;
  clock.advance();
  vi.advanceTimersByTime(500);
  expect(clock.now()).toBe(machine.time + elapsed);
});

test("the time is the date once a majority has it, and stays so without that majority", () => {
  const { clock } = member();
  clock.now();
  expect(clock.isDate).toBe(false);
  for (const date of [DATE, 0]) {
    clock.receive(3, { clock: 0, date });
    expect([clock.now(), clock.show()]).toMatchObject([DATE, { isDate: true, isSettled: true }]);
  }
});

test("the time is not the date while it is far ahead of the date", () => {
  const { clock, machine } = member();
  machine.time = DATE + YEAR;
  clock.receive(2, { clock: machine.time, date: DATE, isDate: true, isSettled: true });
  expect(clock.isDate).toBe(true);
  clock.now();
  expect(clock.show()).toMatchObject({ isDate: false, isSettled: true });
});

test("a clock that has resumed is unsettled until no timer is set", () => {
  const { clock, machine } = member();
  clock.receive(2, { clock: 1000, date: 0, isSettled: true });
  Object.assign(machine, { time: 9000, due: 20_000 });
  clock.advance();
  clock.settle();
  expect(clock.show()).toMatchObject({ clock: 9000, isSettled: false });
  machine.due = Number.POSITIVE_INFINITY;
  clock.settle();
  expect(clock.show()).toMatchObject({ isDate: false, isSettled: true });
});
