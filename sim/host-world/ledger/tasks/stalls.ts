/** Slow handlers, which make a member stalled or behind. standings.ts has the rules for such members. */

import { type Defect, STALL_MS } from "../faulty-handlers.js";
import type { LedgerHost } from "../host.js";
import type { Task } from "./task.js";

/** The ms for which a handler stalls. It outlasts a hand-over. */
const STALLED_MS = 4000;
const SLOW_MS = 9000;
const SLOW_KINDS = ["append", "items", "all"] as const;

/** Stalls a command or a query on one member, often the leader, or makes all its commands slow for a while. */
export function slowDown(task: Task): Promise<void> {
  return slowHandlers(task, task.pickLeader(), task.random.pick(SLOW_KINDS));
}

async function slowHandlers(task: Task, host: LedgerHost, kind: (typeof SLOW_KINDS)[number]): Promise<void> {
  const { callers, world } = task;
  const end = world.milliseconds + (kind === "all" ? SLOW_MS : STALLED_MS);
  const defect: Defect = (run) => {
    if (run.host !== host) return undefined;
    if (kind === "all") return run.index === undefined ? undefined : 0.9 * STALL_MS;
    return run.name === kind ? Math.max(0, end - world.milliseconds) : undefined;
  };
  task.report("stall", `on member ${host.id}, ${kind === "all" ? "commands are slow" : `${kind} stalls`}`);
  world.defects.add(defect);
  // Enough commands to keep a slow member busy to the end.
  for (let calls = 0; calls < (2 * SLOW_MS) / STALL_MS; calls++) {
    void (kind === "items" ? callers.read(host) : callers.appendPlainly(host));
    await world.sleep(1);
  }
  await world.sleep(end - world.milliseconds);
  world.defects.delete(defect);
}

/**
 * Each leader in turn runs a query that stalls, for a moment or to the end. At times, a follower has stalled first.
 * Last, a command stalls on the leader, which by then has a reason to keep the lead.
 */
export async function stallLeaders(task: Task): Promise<void> {
  const { callers, random, world } = task;
  const rounds = 3;
  const end = world.milliseconds + rounds * STALLED_MS;
  const isBrief = random.oneIn(2);
  const beginsOnFollower = random.oneIn(2);
  const stallsUntil = new Map<number, number>();
  const defect: Defect = ({ host, name }) => {
    const rest = (stallsUntil.get(host.id) ?? 0) - world.milliseconds;
    return name === "items" && rest > 0 ? rest : undefined;
  };
  task.report("stall", "a query stalls on each leader");
  world.defects.add(defect);
  for (let round = 0; round < rounds; round++) {
    const host = world.members.find(({ up }) => up?.isLeader === (round > 0 || !beginsOnFollower));
    if (host !== undefined) stallsUntil.set(host.id, isBrief ? world.milliseconds + 3 * STALL_MS : end);
    if (host !== undefined) void callers.read(host);
    await world.sleep(STALLED_MS);
  }
  world.defects.delete(defect);
  world.probe("stalls that follow the lead");
  const leader = world.members.find(({ up }) => up?.isLeader);
  if (leader !== undefined) await slowHandlers(task, leader, "append");
}
