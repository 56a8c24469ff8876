/** What `rollout`, `status` and the metrics say about real members, from a good release through a failing one to its rollback. */

import { expect, it, onTestFinished, vi } from "vitest";
import { startReplica } from "../../../host/index.js";
import { serveReplica } from "../../../host/server/index.js";
import { ignorePauses } from "../../support/clocks.js";
import { freePorts } from "../../support/processes/ports.js";
import { complaintOf, responseOf } from "../cli/complaint.js";
import { listSource, Project } from "../machine/bundle/project.js";

it("a deployment learns of a failed migration, of its rollback, and of a handler that is off", async () => {
  ignorePauses();
  const project = new Project();
  const build = (name: string, more?: string) =>
    project.write({ "src/machine.ts": listSource(`"${name}"`, more) }).build(`dist/${name}`);
  const good = await build("good");
  const bad = await build("bad", 'version: 2, migrate() { throw new Error("duplicate address"); }');
  const [first, second, http] = await freePorts(3);
  const members = { 1: `127.0.0.1:${first}`, 2: `127.0.0.1:${second}` };
  const node = ["--node", `127.0.0.1:${http}`];
  const metrics = async () => (await fetch(`http://127.0.0.1:${http}/metrics`)).text();
  let running: { stop(): Promise<void> }[] = [];
  const stop = () => Promise.all(running.map((each) => each.stop()));
  onTestFinished(async () => void (await stop()));
  const deploy = async ({ bundle, machine }: typeof good) => {
    await stop();
    const start = (id: number) =>
      startReplica(machine, { id, members, bundle, data: project.path(`data-${id}`), onNotice: () => undefined });
    const replicas = await Promise.all([start(1), start(2)]);
    running = [...replicas, await serveReplica(replicas[0], { listen: `127.0.0.1:${http}` })];
  };

  await deploy(good);
  expect(await responseOf(["rollout", good.bundle, ...node])).toBe(`bundle ${good.digest} is active\n`);

  await deploy(bad);
  expect(await complaintOf(["rollout", bad.bundle, ...node])).toMatch(/^metalraft: on member \d, .*duplicate address/m);
  expect(await responseOf(["status", ...node])).toMatch(/which is not active\non nodes? \d, .*duplicate address/);
  await expect.poll(metrics).toContain('\nmetalraft_notices_total{kind="migration-failed"} 1\n');
  expect(await metrics()).toContain("\nmetalraft_release_active 0\n");

  vi.stubEnv("METALRAFT_SKIP", `all@${good.digest}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  await deploy(good);
  expect(await responseOf(["rollout", good.bundle, ...node])).toBe(`bundle ${good.digest} is active\n`);
  expect(await responseOf(["status", ...node])).toContain(
    'turned off query "all" on nodes 1, 2: deploy a corrected bundle\n',
  );
  expect((await metrics()).match(/^metalraft_(ready|members|release|standing|handler).* 1$/gm)).toEqual([
    "metalraft_ready 1",
    "metalraft_release_active 1",
    'metalraft_standing{standing="sound"} 1',
    'metalraft_handler_skipped{kind="query",name="all"} 1',
  ]);
});
