/** When the next automatic snapshot is due. */

import { describe, expect, it } from "vitest";
import { SnapshotSchedule } from "../../../../host/node/snapshot/policy.js";

const MIB = 1 << 20;
const STATE = 300 * MIB;
/** More than the entries of any case here. */
const APPLIED = 1_000_000;

/** A schedule whose log has grown by so many MiB since the snapshot, the last of them at `now`. */
function grown(mib: number, now: number, thresholds = {}): SnapshotSchedule {
  const schedule = new SnapshotSchedule(thresholds);
  schedule.starts(0, 0, 0);
  for (let i = 0; i < mib; i++) schedule.appended(MIB, now);
  return schedule;
}

describe("the next snapshot of a large state", () => {
  it("is due when the log has grown by half of the state, while much is written", () => {
    expect(grown(145, 1000).isDue(APPLIED, STATE, 1000)).toBe(false);
    expect(grown(147, 1000).isDue(APPLIED, STATE, 1000)).toBe(true);
  });

  it("is due after an eighth of the state once little is written", () => {
    const schedule = grown(40, 1000);
    expect(schedule.isDue(APPLIED, STATE, 3999)).toBe(false);
    expect(schedule.isDue(APPLIED, STATE, 4000)).toBe(true);
    schedule.appended(100, 4500);
    expect(schedule.isDue(APPLIED, STATE, 4500)).toBe(true);
    schedule.appended(MIB, 4600);
    expect(schedule.isDue(APPLIED, STATE, 4600)).toBe(false);
    expect(grown(35, 1000).isDue(APPLIED, STATE, 60_000)).toBe(false);
  });

  it("is not due where both thresholds are off", () => {
    expect(grown(1000, 1000, { entries: 0, bytes: 0 }).isDue(APPLIED, STATE, 60_000)).toBe(false);
  });

  it("is counted anew from the one before", () => {
    const schedule = grown(40, 1000);
    schedule.begins(APPLIED);
    expect(schedule.isDue(APPLIED, STATE, 60_000)).toBe(false);
  });
});

describe("the next snapshot of a small state", () => {
  it("does not come earlier because little is written: a short log is applied at once", () => {
    const schedule = grown(7, 1000, { entries: 100_000, bytes: 16 * MIB });
    expect(schedule.isDue(99_999, 1000, 60_000)).toBe(false);
    expect(schedule.isDue(100_000, 1000, 60_000)).toBe(true);
  });
});
