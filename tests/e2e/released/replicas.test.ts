/**
 * Directories that replicas of 0.2.0 wrote, each with a snapshot and a later log that has a failed command. The log in memory also has a
 * migration. `NAME.txt` is the state as 0.2.0 reported it. tests/runtimes/sqlite.test.ts opens the directory `sqlite`.
 */

import { cpSync, readFileSync, rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import * as metalraft from "../../../host/index.js";
import { ignorePauses } from "../../support/clocks.js";
import { temporaryDirectory } from "../../support/processes/harness.js";
import { durable, formatState, inMemory } from "./machines.js";

const RELEASED = fileURLToPath(new URL("0.2.0", import.meta.url));
const VISITS = { command: "visit", query: "all", keepsStore: true };
const counter = () => metalraft.loadMachine(`${RELEASED}/counter.wasm`);

it.each([
  { ...VISITS, name: "in-memory", define: inMemory },
  { ...VISITS, name: "durable", define: durable },
  { ...VISITS, name: "durable", define: durable, keepsStore: false },
  { name: "wasm", define: counter, command: "apply", query: "query", keepsStore: true },
])(
  "$name, with its store: $keepsStore: opens whole, and goes on",
  async ({ command, define, keepsStore, name, query }) => {
    ignorePauses();
    const data = temporaryDirectory();
    cpSync(`${RELEASED}/${name}`, data, { recursive: true });
    if (!keepsStore) rmSync(`${data}/machine`, { recursive: true });
    const machine = (await define(metalraft)) as metalraft.Machine;
    const notices: metalraft.ReplicaNotice[] = [];
    const start = async () => {
      const replica = await metalraft.startReplica(machine, { data, onNotice: (notice) => notices.push(notice) });
      onTestFinished(() => replica.stop());
      return replica;
    };
    const stateOf = async ({ queries }: metalraft.Replica) => formatState(await queries[query]?.());

    const replica = await start();
    const before = await stateOf(replica);
    expect(before).toBe(readFileSync(`${RELEASED}/${name}.txt`, "utf8"));
    await replica.commands[command]?.("new");
    const after = await stateOf(replica);
    expect(after).not.toBe(before);
    await replica.stop();
    const raised = { kind: "activated", message: expect.stringContaining("can no longer go back") };
    expect([await stateOf(await start()), notices]).toEqual([after, [raised]]);
  },
);
