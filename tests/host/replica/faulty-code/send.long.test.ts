/** An outbox's `send` takes down real processes. The tests follow the printed advice. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { EXAMPLE_TIMEOUT, makeProject } from "../../../support/processes/example.js";
import { CliProcess, eventually, runCli } from "../../../support/processes/harness.js";
import { freePorts } from "../../../support/processes/ports.js";

const MACHINE = `
  import { defineMachine } from "metalraft/replica";
  const commands = { post: (ids, id) => void ids.add(id), sent: (ids, { id }) => ids.delete(id), notSent() {} };
  const queries = { unsent: (ids) => [...ids].map((id) => ({ id })) };
  export default defineMachine({ name: "mail", initial: () => new Set(), commands, queries });`;
const MAIN = `
  import { setTimeout } from "node:timers/promises";
  import { startReplica } from "metalraft/replica";
  import machine from "./machine.mjs";
  const { fault, post, isBusy, ...options } = JSON.parse(process.argv[2]);
  const replica = await startReplica(machine, { ...options, bundle: "bundle", stallTimeout: 100, timeout: Infinity });
  async function send({ id }) {
    await setTimeout(10);
    if (fault === "blocks") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    for (const kept = []; fault === "fills the heap"; await setTimeout(20)) kept.push(Array(100_000).fill(0));
    console.log("sent " + id + ".");
  }
  replica.outbox({ pending: "unsent", send, done: "sent", failed: "notSent" });
  if (post) await replica.commands.post(post).then(() => console.log("posted", post));
  for (let id = options.id; isBusy; id += 3, await setTimeout(20))
    await replica.commands.post(id).then(() => console.log("accepted " + id + "."));`;

it.for(["blocks", "fills the heap"])("a send that %s is turned off", { timeout: EXAMPLE_TIMEOUT }, async (fault) => {
  const cwd = makeProject();
  writeFileSync(join(cwd, "machine.mjs"), MACHINE);
  writeFileSync(join(cwd, "main.mjs"), MAIN);
  expect(await runCli(["bundle", "machine.mjs", "--out", "bundle"], { cwd })).toMatchObject({ code: 0 });
  const members = Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const heapLimit = "--max-old-space-size=96";
  const node = [process.execPath, heapLimit];
  let running: CliProcess[] = [];
  const restart = async (options: object, variables = {}) => {
    // Deno leaves the flag out of execArgv, so the library would take this small heap for twice its size.
    const env = { NODE_OPTIONS: heapLimit, ...variables };
    for (const member of running) member.kill("SIGKILL");
    await Promise.all(running.map(({ ended }) => ended));
    const argumentOf = (id: number) => JSON.stringify({ id, members, data: `data-${id}`, ...options });
    running = [1, 2, 3].map((id) => new CliProcess([argumentOf(id)], { cwd, env, node, script: "main.mjs" }));
  };
  const logged = (pattern: RegExp) =>
    eventually(`${pattern}`, () => pattern.exec(running.map((each) => each.stdout + each.stderr).join()) ?? undefined);

  await restart({ fault, post: "odd" });
  if (fault === "fills the heap") {
    await logged(/JavaScript (heap )?out of memory/);
    await restart({ fault });
    await logged(/An ordinary kill can also cause/);
  }
  const [, value] = await logged(/suspect is send\(\) of the outbox "unsent", .*: odd\..*\s.*METALRAFT_SKIP=(\S+)\n/);
  await logged(/odd\. But other code may be the cause/);
  await restart({ fault, post: "later", isBusy: true }, { METALRAFT_SKIP: value });
  await logged(/(posted later.*){3}/s);
  await logged(/the outbox "unsent" cannot read its query/);
  await logged(/accepted \d\d/);
  const skipping = running;
  await restart({});
  for (const { stdout } of skipping)
    for (const [, id] of stdout.matchAll(/accepted (\d+)\./g)) await logged(new RegExp(`sent ${id}\\.`));
  await Promise.all([logged(/sent odd/), logged(/sent later/)]);
});
