/** An isolated member. It loads the machine's file, and makes the calls of its task. */

import { parentPort, workerData } from "node:worker_threads";
import { hashOf } from "../../../../host/machine/equality.js";
import type { Machine } from "../../../../host/machine/machine.js";
import { comparable } from "../../checks/agreement.js";
import { placeOf } from "../../checks/cause.js";
import type { Read } from "../../environment/environment.js";
import { captureTrace } from "../../environment/frames.js";
import { intercepted } from "../../environment/sources.js";
import { SoloMember } from "../member.js";
import { isCustomStore } from "../trial-copies.js";
import type { MemberReport, MemberTask } from "./task.js";

async function loadMachine({ machineFile, name, version }: MemberTask): Promise<Machine> {
  const module = await import(machineFile);
  const exported: Record<string, Partial<Machine> | undefined> = { ...module.default, ...module };
  const matches = (one?: Partial<Machine>): one is Machine => one?.name === name && one.version === version;
  const found = [exported["machine"], module.default, module.default?.default].find(matches);
  const [only, second] = new Set(found ? [found] : Object.values(exported).filter(matches));
  if (only !== undefined && second === undefined) return only;
  throw new Error(
    `it exports ${only ? "more than one" : "no"} version ${version} of "${name}": export the one under test as machine`,
  );
}

async function replay(machine: Machine, task: MemberTask): Promise<MemberReport> {
  const { alike, varied, withSnapshots } = task;
  const reads = new Map<string, Read>();
  const varies = (read: Read) => {
    const place = placeOf(read);
    reads.set(place, read);
    return varied === "all" || varied?.includes(place) === true;
  };
  const onRead = (read: Read): undefined => {
    if (!reads.has(read.origin)) reads.set(read.origin, { ...read, trace: captureTrace() });
  };
  const options = { alike, machine, view: undefined, ...(varied && { varies }) };
  const hashes: string[][] = [];
  let last: MemberReport["last"] = { outcome: { result: undefined }, state: undefined };
  let hasCustomStore = false;
  for (const calls of task.runs) {
    const member = new SoloMember(options, task.member, machine, false, varied ? undefined : onRead);
    const { store } = member;
    const ofRun: string[] = [];
    hashes.push(ofRun);
    try {
      for (const [at, call] of [undefined, ...calls].entries()) {
        const { outcome } = await (call === undefined ? member.start() : member.call(call, call.input));
        hasCustomStore = store.isDurable && isCustomStore(store.state);
        const view = () => (hasCustomStore && withSnapshots ? member.contents() : member.view());
        const hasState = at % task.stateInterval === 0 || at === calls.length;
        last = { outcome: comparable(outcome), state: hasState ? await view() : undefined };
        const { high, low } = hashOf(last);
        ofRun.push(`${high} ${low}`);
      }
    } finally {
      await store.discard();
    }
  }
  return { hashes, last, hasCustomStore, reads: [...reads.values()] };
}

const task: MemberTask = workerData.isolatedMember;
const machine = await loadMachine(task);
parentPort?.postMessage(await intercepted(() => replay(machine, task)));
