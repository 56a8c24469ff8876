/** Proposal batching on a leader. */

import { expect, test } from "vitest";
import { Role } from "../../../../host/core/abi.js";
import { MAX_BATCH_DELAY_MS, ProposalBatching } from "../../../../host/node/proposals/proposal-batching.js";

function setUp(role: number = Role.LEADER) {
  const core = { role, commit: 0, durable: 0, applied: 0, last: 0 };
  const alarms: { readonly ms: number; readonly task: () => void }[] = [];
  let turns = 0;
  const after = (ms: number, task: () => void) => {
    const alarm = { ms, task };
    alarms.push(alarm);
    return () => void alarms.splice(alarms.indexOf(alarm), 1);
  };
  const gathering = new ProposalBatching(core, { after }, () => turns++);
  return {
    alarms,
    core,
    gathering,
    /** How many ticks were asked for since the last call. */
    takeTurns: () => {
      const asked = turns;
      turns = 0;
      return asked;
    },
    propose: () => {
      core.last++;
      gathering.noteEntries();
    },
  };
}

test("a proposal goes out at once if no other is in flight", () => {
  const { alarms, core, gathering, propose, takeTurns } = setUp();
  for (let index = 1; index <= 3; index++) {
    propose();
    expect(takeTurns()).toBe(1);
    gathering.endTick();
    Object.assign(core, { commit: index, durable: index, applied: index });
  }
  expect(alarms).toEqual([]);
});

test("those that come meanwhile wait until the ones before are committed, and on this node's disk", () => {
  const { alarms, core, gathering, propose, takeTurns } = setUp();
  propose();
  gathering.endTick();
  takeTurns();
  for (let i = 0; i < 5; i++) propose();
  core.commit = 1;
  gathering.noteEntries();
  expect(takeTurns()).toBe(0);
  core.durable = 1;
  gathering.noteEntries();
  expect(takeTurns()).toBe(1);
  gathering.endTick();
  expect(alarms, "nothing remains of the wait").toEqual([]);
});

test("nobody waits for longer than that takes on a good disk", () => {
  const { alarms, gathering, propose, takeTurns } = setUp();
  propose();
  gathering.endTick();
  takeTurns();
  propose();
  propose();
  expect(alarms.map(({ ms }) => ms)).toEqual([MAX_BATCH_DELAY_MS]);
  alarms.shift()?.task();
  expect(takeTurns()).toBe(1);
});

test("what can be answered is answered, though later entries are in flight", () => {
  const { core, gathering, propose, takeTurns } = setUp();
  propose();
  propose();
  gathering.endTick();
  takeTurns();
  Object.assign(core, { commit: 1, durable: 2 });
  gathering.noteEntries();
  expect(takeTurns()).toBe(1);
});

test("a follower waits for nothing", () => {
  const { core, gathering, takeTurns } = setUp(Role.FOLLOWER);
  core.last = 5;
  gathering.endTick();
  gathering.noteEntries();
  expect(takeTurns()).toBe(1);
});
