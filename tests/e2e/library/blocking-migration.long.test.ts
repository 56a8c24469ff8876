/** A migration that blocks its process, and for longer on one member than on the others. */

import { expect, it } from "vitest";
import { Reader } from "../guide/reader.js";

/** Each member has a thread, and so an event loop of its own. It founds the cluster, and then restarts with version 2. */
const PROGRAM = `
  import { once } from "node:events";
  import { setTimeout as sleep } from "node:timers/promises";
  import { isMainThread, parentPort, Worker, workerData as id } from "node:worker_threads";
  import { defineMachine, startReplica } from "metalraft";

  if (isMainThread) {
    const workers = [1, 2, 3].map((id) => new Worker(new URL(import.meta.url), { workerData: id }));
    for (const step of ["founded", "upgraded"]) {
      const reports = await Promise.all(workers.map((worker) => once(worker, "message")));
      console.log(step, reports.join());
      for (const worker of workers) worker.postMessage("continue");
    }
  } else {
    let runs = 0;
    const migrate = (state) => {
      runs++;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, id === 3 ? 3000 : 1000);
      return state;
    };
    const parts = { name: "counter", initial: () => ({ count: 0 }), commands: { add: (state) => ++state.count } };
    const previous = defineMachine(parts);
    const members = { 1: "10.0.0.1:7001", 2: "10.0.0.2:7001", 3: "10.0.0.3:7001" };
    const capacity = { electionTimeout: 300, electionJitter: 300, heartbeat: 60 };
    for (const machine of [previous, defineMachine({ ...parts, version: 2, previous, migrate })]) {
      const replica = await startReplica(machine, { id, members, capacity, data: "data/" + id, onNotice() {} });
      const load = setInterval(() => replica.commands.add().catch(() => undefined), 100);
      while (replica.version < machine.version && runs <= 2) await sleep(20);
      clearInterval(load);
      parentPort.postMessage(runs);
      await once(parentPort, "message");
      await replica.stop();
    }
  }`;

it("each member rehearses once under load, and the version is activated", async () => {
  expect(await new Reader().run(PROGRAM)).toBe("founded 0,0,0\nupgraded 2,2,2");
});
