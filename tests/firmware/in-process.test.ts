/**
 * Boards in one process, on the real core, with the network in a test's hands: the scenarios are told in C, in
 * firmware/node/test/.
 */

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import { byExtent } from "../support/extent.js";

/** For one run, in ms: a bound on hanging. */
const RUN_TIMEOUT = 240_000;
const TALLIES = [1, 2].map((version) => `build/firmware/machines/tally-${version}.wasm`);

const ENGINES = byExtent({ quick: ["fast"], all: ["fast", "classic", "wasm2c"] });

describe.each(ENGINES)("boards on the engine %s", (interpreter) => {
  const fileOf = (name: string) =>
    fileURLToPath(new URL(`../../build/firmware/posix-${interpreter}/metalraft-${name}-test`, import.meta.url));
  const run = (name: string, files: readonly string[] = []) =>
    spawnSync(fileOf(name), files, { encoding: "utf8", timeout: RUN_TIMEOUT });

  it.skipIf(!existsSync(fileOf("late-snapshot")))(
    "keep what they applied when their log has passed a leader's snapshot",
    () => {
      const { status, stderr, stdout } = run("late-snapshot");
      expect(stderr).toBe("");
      expect(stdout).toBe("3 scenarios\n");
      expect(status).toBe(0);
    },
  );

  it.skipIf(interpreter !== "fast" || !existsSync(fileOf("join")))(
    "create one cluster, and find it by a search",
    () => {
      const { status, stderr, stdout } = run("join");
      expect([status, stderr, stdout]).toEqual([0, "", "6 scenarios, 20 seeds\n"]);
    },
  );

  it.skipIf(interpreter !== "fast" || !existsSync(fileOf("switch")))(
    "switch machines with a power cut in every write",
    () => {
      const { status, stderr, stdout } = run("switch", TALLIES);
      expect([status, stderr]).toEqual([0, ""]);
      expect(stdout).toMatch(/^\d{3} power cuts\n$/);
    },
  );

  describe.skipIf(interpreter !== "fast" || !existsSync(fileOf("deploy")))("get a deployed file", () => {
    const files = [1, 2, 3, "large"].map((version) => `build/firmware/machines/tally-${version}.wasm`);

    it.each([
      ["with a power cut in every write", "cuts", /^\d{3} power cuts\n$/],
      ["and switch to it even in the smallest pool that accepts it", "pools", /^2 files\n$/],
      ["or refuse it, and run on", "refusals", /a new cluster ignores old slots\n$/],
    ])("%s", (_, mode, expected) => {
      const { status, stderr, stdout } = run("deploy", [mode, ...files]);
      expect([status, stderr]).toEqual([0, ""]);
      expect(stdout).toMatch(expected);
    });
  });

  it.skipIf(interpreter !== "fast" || !existsSync(fileOf("clock")))(
    "fire a timer on time, whatever one clock says, and distrust the time after a power cut",
    () => {
      expect(run("clock", TALLIES).stdout.split("\n")).toEqual([
        "an upgrade: 600",
        "a joiner with a longer uptime: 600",
        "a fast follower: 600",
        "a follower that was cut off: 600",
        "one date ahead: 600",
        "one date behind: 600",
        "one date missing: 600",
        "one date alone: 600",
        "all dates a year back: 600",
        "all dates 40 s ahead: 200",
        "a power cut: 6 s, rung",
        "a power cut, and one date: 6 s, rung",
        "a power cut, and two dates: 1 s, rung",
        "a power cut of the leader: 0 s, not rung",
        "a power cut of two boards: 0 s, not rung",
        "a timer that is always set: 71 s",
        "a timer that is always set, and a date that does not return: 3590 s",
        "a timer of an hour: 3601 to 3601 s, rung",
        "a timer of 30 days: 3601 to 3601 s, not rung",
        "a timer of 30 days, and a date that does not return: 3601 to 3601 s, not rung",
        "576 outages: the timer came back in 0",
        "a battery's clock that is behind: 0",
        "",
      ]);
    },
  );

  it.skipIf(!existsSync(fileOf("decimal")))("read and write floats as the C library does", () => {
    expect(run("decimal")).toMatchObject({ status: 0, stderr: "" });
  });

  it.skipIf(!existsSync(fileOf("hello")))("admit peers by their hellos, and share one identity", () => {
    expect(run("hello").stdout.split("\n")).toEqual([
      "the store without hellos: 0",
      "another machine without hellos: 0",
      "another machine with hellos: 3",
      "boards with the identity: 3",
      "two erased boards beside the third commit: 0",
      "three erased boards commit: 1",
      "1 of three new boards commit: 0",
      "2 of three new boards commit: 0",
      "3 of three new boards commit: 1",
      "an erased board of three votes: 0",
      "an erased board without a list votes: 0",
      "an erased board with an outdated list votes: 0",
      "an erased board of two votes: 1",
      "boards with the identity after an old hello with a tentative one: 3",
      "boards with the identity after an old hello with none: 3",
      "",
    ]);
  });

  it.skipIf(!existsSync(fileOf("room")))("take snapshots as often as the smallest log needs, and no more", () => {
    expect(run("room").stdout.split("\n")).toEqual([
      "a small board that has lagged commits: 1",
      "a small board whose room is not known commits: 1",
      "snapshots among equals: 0",
      "snapshots among equals with a key: 0",
      "snapshots among equals with an absent learner: 0",
      "",
    ]);
  });

  it.skipIf(!existsSync(fileOf("history")))("stop at a leader with another history, and confirm no read", () => {
    expect(run("history").stdout.split("\n")).toEqual([
      "a shorter log: stopped, 0 reads",
      "a longer log: stopped, 0 reads",
      "a snapshot: stopped, 0 reads",
      "a stray message: running, 1 reads",
      "",
    ]);
  });

  it.skipIf(!existsSync(fileOf("identity")))("agree on one identity, and refuse a board of another founding", () => {
    const { status, stderr, stdout } = run("identity");
    expect([status, stderr]).toEqual([0, ""]);
    expect(stdout).toMatch(/^\d+ seeds: [1-9]\d* with rival first leaders, [1-9]\d* begun without identities\n$/);
  });

  it.skipIf(!existsSync(fileOf("routes")))("find each other at new addresses, and follow no replayed datagram", () => {
    expect(run("routes")).toMatchObject({ status: 0, stderr: "", stdout: "80 changes of addresses\n" });
  });

  it.skipIf(!existsSync(fileOf("sealed")))(
    "take none of 100,000 datagrams of an attacker who has recorded theirs",
    () => {
      const { status, stdout } = run("sealed");
      expect(stdout).toMatch(/^100000 datagrams of a stranger, none taken; \d+ recorded, most dropped\n$/);
      expect(status).toBe(0);
    },
  );
});
