/** A node that is stopped while the leader carries out what its clients asked for. */

import { connect, createServer, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { eventually } from "../../../support/processes/harness.js";
import { AN_HOUR, freeNodePorts, Nodes } from "./nodes.js";

/** ms that a request takes to the leader. */
const LINE_MS = 500;

/** The port of a slow line to another port. What has not arrived is lost with the connection. */
async function slowLine(port: number, onRequest: () => void): Promise<number> {
  const sockets: Socket[] = [];
  const server = createServer((near) => {
    const far = connect(port, "127.0.0.1");
    sockets.push(
      near.on("error", () => far.destroy()),
      far.on("error", () => near.destroy()),
    );
    near.on("data", (piece) => {
      onRequest();
      setTimeout(() => near.destroyed || far.write(piece), LINE_MS);
    });
    far.pipe(near);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : 0;
}

test("a write that a stopping node has passed on is answered, and the node ends then", async () => {
  const nodes = new Nodes(await freeNodePorts(3), { requestTimeout: AN_HOUR });
  for (const { id } of nodes.members) await nodes.start(id);
  const leader = await nodes.leader();
  const [asked, led] = [nodes.members.find(({ id }) => id !== leader), nodes.members.find(({ id }) => id === leader)];
  if (asked === undefined || led === undefined) throw new Error("a leader and another node were expected");
  const put = (value: string) => {
    const body = JSON.stringify({ key: btoa("k"), value: btoa(value) });
    return fetch(`http://127.0.0.1:${asked.http}/v3/kv/put`, { method: "POST", body });
  };
  await eventually("the first write", async () => (await put("first")).status === 200 || undefined);
  let requests = 0;
  const http = `127.0.0.1:${await slowLine(led.http, () => requests++)}`;
  const moved = await fetch(`http://127.0.0.1:${led.http}/v1/members/${leader}`, {
    method: "PATCH",
    body: JSON.stringify({ http }),
  });
  expect(moved.status).toBe(200);
  const written = put("second");
  await eventually("the write to be passed on", () => requests > 0 || undefined);
  await nodes.stop(asked.id);
  expect((await written).status).toBe(200);
});
