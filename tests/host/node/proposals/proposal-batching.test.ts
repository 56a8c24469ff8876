/** Proposal batching on a leader. */

import { expect, test } from "vitest";
import { Header, MessageFormat, MessageKind, Role } from "../../../../host/core/abi.js";
import { MAX_BATCH_DELAY_MS, ProposalBatching } from "../../../../host/node/proposals/proposal-batching.js";

function setUp(role: number = Role.LEADER) {
  const core = { role, commit: 0, durable: 0, applied: 0, last: 0 };
  const alarms: { readonly ms: number; readonly task: () => void }[] = [];
  let ticks = 0;
  const after = (ms: number, task: () => void) => {
    const alarm = { ms, task };
    alarms.push(alarm);
    return () => void alarms.splice(alarms.indexOf(alarm), 1);
  };
  const batching = new ProposalBatching(core, { after }, () => ticks++);
  return {
    alarms,
    core,
    batching,
    /** How many ticks were asked for since the last call. */
    runTicks: () => {
      const asked = ticks;
      ticks = 0;
      return asked;
    },
    propose: () => {
      core.last++;
      batching.noteEntries();
    },
  };
}

test("a proposal goes out at once if no other is in flight", () => {
  const { alarms, core, batching, propose, runTicks } = setUp();
  for (let index = 1; index <= 3; index++) {
    propose();
    expect(runTicks()).toBe(1);
    batching.endTick();
    Object.assign(core, { commit: index, durable: index, applied: index });
  }
  expect(alarms).toEqual([]);
});

test("those that come meanwhile wait until the ones before are committed, and on this node's disk", () => {
  const { alarms, core, batching, propose, runTicks } = setUp();
  propose();
  batching.endTick();
  runTicks();
  for (let i = 0; i < 5; i++) propose();
  core.commit = 1;
  batching.noteEntries();
  expect(runTicks()).toBe(0);
  core.durable = 1;
  batching.noteEntries();
  expect(runTicks()).toBe(1);
  batching.endTick();
  expect(alarms, "nothing remains of the wait").toEqual([]);
});

test("nobody waits for longer than that takes on a good disk", () => {
  const { alarms, batching, propose, runTicks } = setUp();
  propose();
  batching.endTick();
  runTicks();
  propose();
  propose();
  expect(alarms.map(({ ms }) => ms)).toEqual([MAX_BATCH_DELAY_MS]);
  alarms.shift()?.task();
  expect(runTicks()).toBe(1);
});

test("what can be answered is answered, though later entries are in flight", () => {
  const { core, batching, propose, runTicks } = setUp();
  propose();
  propose();
  batching.endTick();
  runTicks();
  Object.assign(core, { commit: 1, durable: 2 });
  batching.noteEntries();
  expect(runTicks()).toBe(1);
});

test("a follower waits for nothing", () => {
  const { core, batching, runTicks } = setUp(Role.FOLLOWER);
  core.last = 5;
  batching.endTick();
  batching.noteEntries();
  expect(runTicks()).toBe(1);
});

test("only an append without entries after a small commit may wait for the next one", () => {
  const { batching, core } = setUp();
  const append = (bytes: number) =>
    new Uint8Array(MessageFormat.APPEND + bytes).fill(MessageKind.APPEND, Header.kind, Header.kind + 1);
  core.commit = 1;
  expect([0, 16].map((bytes) => batching.isCommitNotice(append(bytes)))).toEqual([true, false]);
  batching.endTick();
  expect(batching.isCommitNotice(append(0))).toBe(false);
  core.commit = 1000;
  expect(batching.isCommitNotice(append(0))).toBe(false);
});
