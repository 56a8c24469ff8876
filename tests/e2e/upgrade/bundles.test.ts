/** A cluster of the previous release adopts bundles. */

import { expect, onTestFinished, test } from "vitest";
import * as present from "../../../host/index.js";
import { listSource, Project } from "../../host/machine/bundle/project.js";
import { eventually } from "../../support/processes/harness.js";
import { freePorts } from "../../support/processes/ports.js";
import { RELEASES } from "./older.js";

const ALL = [1, 2, 3];
const WITH_PREVIOUS =
  'version: 2, previous: defineMachine({ name: "list", initial: () => ({ items: [] }), commands: {} }),';

const CASES = RELEASES.flatMap((release) => ["", WITH_PREVIOUS].map((more) => ({ ...release, more })));

test.each(CASES)(
  "one rolling restart from $name adopts bundles, and the next one deploys an edit (%#)",
  async ({ load, more }) => {
    const earlier: typeof present = await load("");
    const project = new Project();
    const build = (item: string, fields: string) =>
      project.write({ "src/machine.ts": listSource(`"${item}"`, fields) }).build(`dist/${item}`);
    const [a, b] = [await build("a", more), await build("b", more && "version: 2")];
    const members = Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
    const running = new Map<number, present.Replica>();
    const notices: string[] = [];
    onTestFinished(async () => void (await Promise.all([...running.values()].map((replica) => replica.stop()))));
    /** Without the snapshot of a clean stop, so that each start replays the log from before the bundles. */
    const restart = async (id: number, { startReplica }: typeof present, machine: present.Machine, options = {}) => {
      await running.get(id)?.node.stop();
      await running.get(id)?.stop();
      const onNotice = ({ kind, message }: present.ReplicaNotice) => void notices.push(`${kind}: ${message}`);
      running.set(id, await startReplica(machine, { id, members, data: project.path(`${id}`), onNotice, ...options }));
    };
    const add = () => running.get(1)?.commands["add"]?.();
    await Promise.all(ALL.map((id) => restart(id, earlier, a.machine)));
    await add();
    await restart(3, present, a.machine, { bundle: a.bundle });
    await restart(3, earlier, a.machine);
    for (const { bundle, digest, machine } of [a, b]) {
      for (const id of ALL) {
        await add();
        await restart(id, present, machine, { bundle });
        await eventually("readiness", () => running.get(id)?.isReady || undefined);
      }
      await eventually("the activation", () => notices.find((each) => each.includes(`activated bundle ${digest}`)));
    }
    await add();
    for (const replica of running.values()) expect(await replica.queries["all"]?.()).toBe("a,a,a,a,a,a,a,b");
    expect(notices.join("\n")).not.toMatch(/differ|corrupt|state-needed/);
    await expect(restart(3, present, b.machine)).rejects.toThrow('set the "bundle" option');
  },
);

test.each(RELEASES)(
  "$name runs a bundle of this release with its entry's clock, as this release does",
  async ({ load }) => {
    const project = new Project().write({
      "src/machine.ts": listSource("1").replace(
        "commands: {",
        "commands: { lag: (_, __, { now }) => (Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3), Date.now() - Math.floor(now)),",
      ),
    });
    const { bundle, machine } = await project.build("out");
    const earlier: typeof present = await load("");
    const options = { bundle, data: project.path("data") };
    const before = await earlier.startReplica(machine, options);
    expect(await before.commands["lag"]?.().finally(() => before.stop())).toBe(0);
    const after = await present.startReplica(machine, options);
    onTestFinished(() => after.stop());
    await eventually("the pin", async () => ((await after.commands["lag"]?.()) === 0 ? true : undefined));
  },
);
