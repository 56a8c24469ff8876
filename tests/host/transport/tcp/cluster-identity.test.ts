/** Two clusters of the same name never exchange a message. */

import { afterEach, expect, test } from "vitest";
import { bytesOf, cleanUp, link, startNode } from "../peers.js";

afterEach(cleanUp);

test("nodes with different identities refuse each other, and both name them", async () => {
  const own = await startNode(1, { identity: () => 0xan });
  const foreign = await startNode(2, { identity: () => 0xbn });
  foreign.transport.addPeer(1, own.transport.address);
  foreign.transport.send(1, bytesOf("must not arrive"));
  expect(await own.recorder.heard("refused")).toMatch(/another cluster of the same name.*0b, that of this node 0x0*a/);
  expect(await foreign.recorder.heard("refused")).toMatch(/of the same name.*empty directories.*metalraft inspect/);
  expect(own.recorder.messages).toEqual([]);
});

test("a node without an identity connects, and closes the connection once it has learned another one", async () => {
  let identity = 0n;
  const joining = await startNode(1, { identity: () => identity });
  const member = await startNode(2, { identity: () => 0xbn });
  await link(member, 1, joining.transport.address);
  member.transport.send(1, bytesOf("before"));
  await joining.recorder.received(1);
  identity = 0xan;
  member.transport.send(1, bytesOf("after"));
  expect(await joining.recorder.heard("refused")).toMatch(/of the same name.*empty directories.*metalraft inspect/);
  expect(joining.recorder.messages).toEqual(["before"]);
});
