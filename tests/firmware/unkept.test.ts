/**
 * A cluster of a server and boards with entries that need client state: sessions, their commands, idempotency keys.
 * Every member refuses them alike, none stops, and their states stay one.
 */

import { describe, expect, it } from "vitest";
import { encodeEnvelope, encodeLimited } from "../../host/index.js";
import type { Envelope } from "../../host/session/envelope.js";
import { boardIsBuilt } from "../support/processes/board.js";
import { ServeCluster } from "../support/processes/cluster.js";

const IDS = [1, 2, 3];
const STORE_BYTES = 4096;

describe.skipIf(!boardIsBuilt)("in a cluster with boards", () => {
  it("what asks to be kept is refused by all, whichever member leads, and none stops", async () => {
    const cluster = await ServeCluster.mixed("library", "board", "board");
    await Promise.all(IDS.map((id) => cluster.start(id, { first: IDS })));
    const { machine, node } = cluster.library(1);
    const boards = [cluster.firmware(2), cluster.firmware(3)];
    const put = (value: string) =>
      encodeLimited({ kind: "put", key: "kept", value: new TextEncoder().encode(value) }, STORE_BYTES);
    const time = 1_000_000;
    const envelopes: Envelope[] = [
      { kind: "register", time },
      { kind: "command", time: time + 1, session: 2, sequence: 1, lowest: 1, command: put("by a session") },
      { kind: "keyed", time: time + 2, key: "once", command: put("by a key") },
      { kind: "keepAlive", time: time + 3, session: 2, lowest: 1 },
      { kind: "close", time: time + 4, session: 2 },
    ];
    await cluster.transfer(IDS, 1);
    for (const envelope of envelopes) {
      const result = await node.propose(encodeEnvelope(envelope));
      expect(result).toMatchObject({ kind: "session", response: { kind: "refused" } });
    }
    await node.propose(put("by nobody"));
    expect(machine.logTime).toBe(time + 4);

    await cluster.transfer(IDS, 2);
    expect(await boards[0]?.ask("put other by a board")).toMatch(/^ok /);
    await cluster.sameState();
    expect(machine.size).toBe(2);
    for (const board of boards) expect(await board.ask("local kept")).toMatch(/^value \d+ by nobody$/);
    expect(boards.map(({ lives, log }) => [lives, log])).toEqual(boards.map(() => [1, ""]));
  });
});
