/** Node member 1 leads with version 2, and has version 3 as its next machine. Member 2 lacks version 3. */

import { expect, test } from "vitest";
import { MachineDuties } from "../../../host/boards/machine-duties.js";
import { MemberRole } from "../../../host/core/abi.js";
import { BusyError } from "../../../host/node/errors.js";

const STRANDED = { roles: MemberRole.LEARNER, version: 1, holds: "v1", bytes: undefined };

test.each([
  ["does not wait for a learner that cannot get the running file", {}, true],
  ["waits for a voter", { roles: MemberRole.VOTER }, false],
  ["waits for a learner that it has not heard", { version: undefined }, false],
  ["waits for a learner that has fetched the running file", { holds: "v2" }, false],
  ["waits for a learner to which it can send the running file", { bytes: new Uint8Array(1) }, false],
])("a leader's switch %s", async (_, changes, isDue) => {
  const { bytes, holds, roles, version } = { ...STRANDED, ...changes };
  const members = () => [{ id: 1 }, { id: 2, roles }];
  const duties = new MachineDuties({
    node: { isLeader: true, status: { id: 1 }, members, propose: async () => "proposed" },
    machine: { names: { name: "v2", next: "v3" }, running: { file: { bytes, version: 2 } }, newest: {} },
    peers: { peerHasMachine: (_peer: number, name: string) => name === holds },
    versionOf: () => version,
  } as never);
  // A switch that is due holds commands back.
  const outcome = await duties.propose(new Uint8Array(0)).catch((error) => error);
  expect(outcome).toEqual(isDue ? expect.any(BusyError) : "proposed");
});
