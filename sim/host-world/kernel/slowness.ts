/**
 * The check that a cluster works although all of its disks, processors or links are slow, up to the limits of
 * docs/reference/members.md. Its leaders must stay, writes must flow, and a failover must end.
 */

import type { Supervisor } from "./supervisor.js";
import type { World } from "./world.js";

/** The election timeouts for which the leaders must stay, and within which a write and a failover must end. */
const TIMEOUTS = { steady: 60, write: 20, failover: 100 } as const;
/** The election timeouts for which the cluster runs between two common pauses. */
const BETWEEN_PAUSES = 5;
const MICROSECONDS = 1000;

/** What is slow, in ms. Slow links are the world's `line`. */
export interface Slowness {
  /** The time of a sync, for each host. */
  readonly syncs?: readonly number[];
  /** Whether each sync takes a random part of that time. */
  readonly isUneven?: boolean;
  /** Each process runs for a tenth of the election timeout in every such period. */
  readonly period?: number;
  /** All processes are suspended together for this long, again and again. */
  readonly pause?: number;
}

interface SlowHost extends Pick<Supervisor<World>, "stall" | "switchOff" | "switchOn"> {
  readonly volume: { beforeSync: (() => Promise<void>) | undefined };
}

interface SlowWorld extends World {
  readonly settings: { readonly slowness?: Slowness | undefined; readonly capacity: { electionTimeout: number } };
  readonly hosts: readonly (World["hosts"][number] & SlowHost)[];
}

/**
 * Runs the check, if the settings ask for it. The world's own recovery must follow.
 * @param write makes one attempt at a write through each leader
 * @returns false if a rule was broken
 */
export async function checkSlowCluster(world: SlowWorld, write: () => Promise<unknown>): Promise<boolean> {
  const { capacity, slowness } = world.settings;
  if (slowness === undefined) return true;
  const timeout = capacity.electionTimeout;
  const msOf = (timeouts: number) => timeouts * timeout + (slowness.pause ?? 0);
  const writes = (what: string, timeouts: number) => {
    const ms = msOf(timeouts);
    let problem: string | undefined = `in a slow cluster, ${what} takes more than ${ms} ms`;
    const insist = async () => {
      do await world.sleep(timeout / 10);
      while ((await world.within(ms, write)).kind !== "ok");
      problem = undefined;
    };
    world.spawn(insist());
    return world.stepUntil(() => problem, world.queue.now + ms * MICROSECONDS, String);
  };
  if (!(await writes("the first election", TIMEOUTS.failover))) return false;
  const speedUp = slowDown(world, slowness, timeout);
  const { elections } = world;
  for (const end = world.milliseconds + msOf(TIMEOUTS.steady); world.milliseconds < end; ) {
    if (!(await writes("a write", TIMEOUTS.write))) return false;
    if (world.elections > elections) world.violate("stability", "a slow cluster has replaced its leader");
  }
  const leader = world.hosts.find(({ id }) => id === world.leaderId());
  leader?.switchOff();
  if (!(await writes("a failover", TIMEOUTS.failover))) return false;
  world.probe("failovers of slow clusters");
  speedUp();
  leader?.switchOn();
  return true;
}

/** Slows down the disks and processes. Returns the function that ends this. */
function slowDown(world: SlowWorld, { isUneven, pause, period, syncs }: Slowness, timeout: number): () => void {
  const random = world.fork();
  let isSlow = true;
  const stall = async (hosts: SlowWorld["hosts"], runs: number, stalls: number) => {
    for (await world.sleep(random.below(timeout)); isSlow; await world.sleep(stalls + runs)) {
      for (const host of hosts) host.stall(world.queue.now + stalls * MICROSECONDS);
    }
  };
  if (pause !== undefined) world.spawn(stall(world.hosts, BETWEEN_PAUSES * timeout, pause));
  for (const [i, host] of world.hosts.entries()) {
    if (period !== undefined) world.spawn(stall([host], timeout / 10, period - timeout / 10));
    const sync = syncs?.[i];
    if (sync !== undefined) host.volume.beforeSync = () => world.sleep(isUneven === true ? random.below(sync) : sync);
  }
  return () => {
    isSlow = false;
    for (const { volume } of world.hosts) volume.beforeSync = undefined;
  };
}
