/** One run of each thing that users start. The long tests cover their details. */

import { expect, it } from "vitest";
import { defineMachine, startReplica } from "../../host/index.js";
import { compileMachine } from "../../host/wasm-machine/compile.js";
import { wasmMachine } from "../../host/wasm-machine/wasm-machine.js";
import { simulate } from "../../sim/index.js";
import { ServeCluster } from "../support/processes/cluster.js";
import { STEADY, temporaryDirectory } from "../support/processes/harness.js";

const counter = defineMachine({
  name: "counter",
  initial: () => ({ count: 0 }),
  commands: { add: (state, amount: number) => (state.count += amount) },
});

it("a server keeps a key across a kill", async () => {
  const cluster = await ServeCluster.start(1, STEADY);
  expect(await cluster.http.send(cluster.port(1), "PUT", "/v1/kv/greeting", "hello")).toMatchObject({ status: 200 });
  await cluster.end(1, "SIGKILL");
  cluster.startNode(1);
  await cluster.leader();
  const reply = await cluster.http.send(cluster.port(1), "GET", "/v1/kv/greeting");
  expect(reply).toMatchObject({ status: 200, body: Buffer.from("hello") });
});

it("a replica keeps its state across a restart", async () => {
  const data = temporaryDirectory();
  for (const count of [5, 10]) {
    const replica = await startReplica(counter, { data });
    expect(await replica.commands.add(5).finally(() => replica.stop())).toBe(count);
  }
});

it("simulate passes an invariant that holds, and names one that does not", async () => {
  const options = { runs: 1, generate: { add: () => 1 } };
  await simulate(counter, { ...options, invariants: { positive: ({ count }) => count >= 0 } });
  await expect(simulate(counter, { ...options, invariants: { small: ({ count }) => count < 3 } })).rejects.toThrow(
    "small",
  );
});

it("a machine in AssemblyScript compiles, and runs in a replica", async () => {
  const thermostat = wasmMachine(await compileMachine("firmware/examples/thermostat.ts"));
  const replica = await startReplica(thermostat, { data: temporaryDirectory() });
  const state = await replica.commands.apply("set 21.5").finally(() => replica.stop());
  expect(state).toBe("set 21.5, measured 20.0, heating");
});
