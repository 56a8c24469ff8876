/** An isolated member. It loads the machine's file in its own environment, and makes the calls of its task. */

import { statSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parentPort, workerData } from "node:worker_threads";
import { loadBundle } from "../../../../host/machine/bundle/load.js";
import { hashOf } from "../../../../host/machine/equality.js";
import { isPromise, type Machine } from "../../../../host/machine/machine.js";
import { comparable } from "../../checks/agreement.js";
import { placeOf } from "../../checks/cause.js";
import { CallEnvironment, EPOCH, type Read, stopFollowingAwaits, withinAsync } from "../../environment/environment.js";
import { captureTrace } from "../../environment/frames.js";
import { intercepted } from "../../environment/sources.js";
import { isConnection } from "../../environment/sqlite.js";
import { importModule } from "../../import-module.js";
import { SoloMember } from "../member.js";
import type { MemberReport, MemberTask } from "./task.js";

const LOADING = "a module that is loading";

async function loadMachine({ machineFile, name, version }: MemberTask): Promise<Machine> {
  const path = fileURLToPath(machineFile);
  if (statSync(path).isDirectory()) return loadBundle(path, { application: path, name });
  const module: { default?: Partial<Machine> & { default?: Machine } } = await importModule(machineFile);
  const exported = { ...module.default, ...module } as Record<string, Partial<Machine> | undefined>;
  const matches = (one?: Partial<Machine>): one is Machine => one?.name === name && one.version === version;
  const found = [exported["machine"], module.default, module.default?.default].find(matches);
  const [only, second] = new Set(found ? [found] : Object.values(exported).filter(matches));
  if (only !== undefined && second === undefined) return only;
  throw new Error(
    `it exports ${only ? "more than one" : "no"} version ${version} of "${name}": export the one under test as machine`,
  );
}

async function replay(task: MemberTask): Promise<MemberReport> {
  const { alike, varied, withSnapshots } = task;
  const reads = new Map<string, Read>();
  const varies = (read: Read) => {
    const place = placeOf(read);
    reads.set(place, read);
    return varied === "all" || varied?.includes(place) === true;
  };
  const onRead = (read: Read) => {
    if (!reads.has(read.origin)) reads.set(read.origin, { ...read, trace: captureTrace() });
  };
  const variation = { alike, ...(varied && { varies }) };
  const loading = new CallEnvironment(variation, { member: task.member, caller: LOADING, now: EPOCH, seed: 1 });
  const machine = await withinAsync(loading, () => loadMachine(task));
  stopFollowingAwaits();
  const options = { ...variation, machine, view: undefined };
  const hashes: number[][] = [];
  let last: MemberReport["last"] = { outcome: { result: undefined }, state: undefined };
  let hasCustomStore = false;
  let hasRead = loading.reads.length > 0;
  for (const calls of task.runs) {
    const member = new SoloMember(options, task.member, machine, false, varied ? undefined : onRead);
    const { store } = member;
    const ofRun: number[] = [];
    hashes.push(ofRun);
    try {
      let effect = await member.start();
      hasCustomStore = store.isDurable && !isConnection(store.state);
      for (let at = 0; ; at++) {
        const hasState = at % task.stateInterval === 0 || at === calls.length;
        const view = () => (hasCustomStore && withSnapshots ? member.contents() : member.view());
        last = { outcome: comparable(effect.outcome), state: hasState ? await view() : undefined };
        const { high, low } = hashOf(last);
        ofRun.push(high ^ low);
        hasRead ||= effect.reads.length > 0;
        const call = calls[at];
        if (call === undefined) break;
        const calling = member.call(call, call);
        effect = isPromise(calling) ? await calling : calling;
      }
    } finally {
      await store.discard();
    }
  }
  return { hashes, last, hasCustomStore, hasRead, reads: [...reads.values()] };
}

const task: MemberTask = workerData.isolatedMember;
parentPort?.postMessage(await intercepted(() => replay(task)));
