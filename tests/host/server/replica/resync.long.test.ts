/** `metalraft resync`, from the command line to the members. */

import { expect, it, onTestFinished } from "vitest";
import { defineMachine, startReplica } from "../../../../host/index.js";
import { serveReplica } from "../../../../host/server/index.js";
import { ignorePauses, until } from "../../../support/clocks.js";
import { runCli } from "../../../support/processes/harness.js";
import { freePorts } from "../../../support/processes/ports.js";

const TOKEN = "a token for administrators";

it("resync needs an administrator, mends the running members, and names the one that is down", async () => {
  ignorePauses();
  const members = Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const start = async (id: number) => {
    const machine = defineMachine({
      name: "owner",
      initial: () => ({ owner: 0 }),
      commands: { claim: (state) => (state.owner = id) },
      queries: { owner: ({ owner }) => owner },
    });
    const replica = await startReplica(machine, { id, members, onNotice: () => undefined });
    onTestFinished(() => replica.stop());
    return replica;
  };
  const replicas = await Promise.all([start(1), start(2), start(3)]);
  const [first, , third] = replicas;
  await until(() => replicas.every(({ isReady }) => isReady));
  await first.commands.claim();
  const served = await serveReplica(first, { listen: "127.0.0.1:0", adminToken: TOKEN });
  onTestFinished(() => served.stop());
  const resync = (...args: string[]) =>
    runCli(["resync", "--node", `127.0.0.1:${served.port}`, "--token", TOKEN, ...args]);
  const post = async (body: string, token: string) =>
    (await fetch(`${served.url}/v1/resync`, { method: "POST", body, headers: { authorization: `Bearer ${token}` } }))
      .status;

  expect([await post('{"from":2}', "another"), await post('{"from":"two"}', TOKEN)]).toEqual([401, 400]);
  expect((await resync("--from", "9")).stderr).toContain("the cluster has no member 9");
  expect(JSON.parse((await resync("--from", "2", "--json")).stdout)).toEqual({ from: 2, copied: [1, 3], down: [] });
  expect(replicas.map(({ isReady }) => isReady)).toEqual([true, true, true]);
  expect(await Promise.all(replicas.map(({ queries }) => queries.owner()))).toEqual([2, 2, 2]);

  await third.stop();
  await first.commands.claim();
  expect(await resync("--from", "1")).toMatchObject({ code: 1, stdout: expect.stringContaining("from member 3") });
  expect(await replicas[1].queries.owner()).toBe(1);
});
