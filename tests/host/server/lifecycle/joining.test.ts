/** A node that waits to be added, and its log meanwhile. */

import { expect, test } from "vitest";
import type { Logger } from "#included/pino";
import { socketTransport } from "../../../../host/client/node-transport.js";
import { Joining } from "../../../../host/server/lifecycle/joining.js";
import { HOST, startService } from "../api/v1/http-fixture.js";

test("learns the members from any node that responds, and says once who does not", async () => {
  const { port } = await startService({ members: [{ id: 2, raft: "h2:1", http: "h2:2" }] });
  const lines: [object, string][] = [];
  const write = (what: object, text: string) => void lines.push([what, text]);
  let learn: (peer: string) => void = () => undefined;
  const learned = new Promise<string>((resolve) => {
    learn = resolve;
  });
  const joining = new Joining({
    adminTransport: socketTransport(),
    nodes: [
      { host: HOST, port: 1 },
      { host: HOST, port },
    ],
    transport: { addPeer: (id, address) => learn(`${id} at ${address}`) },
    log: { info: write, warn: write } as unknown as Logger,
    isMember: () => false,
  });
  const run = joining.run();
  expect(await learned).toBe("2 at h2:1");
  joining.stop();
  await run;
  expect(lines).toEqual([
    [{ event: "waiting-to-join", nodes: [`${HOST}:1`, `${HOST}:${port}`] }, "waiting to be added to the cluster"],
    // The fields are beside those of every line, such as node.
    [
      { asked: `${HOST}:1` },
      expect.stringMatching(/^cannot learn the members yet, but can be added all the same: .*ECONNREFUSED [^ ]+$/),
    ],
  ]);
});
