/**
 * Generated failures of `metalraft lock`, its guard, its job, its connection and the server. The verdict is that of a
 * second client: when it gets the lock, no process of the first job runs.
 *
 * A seed fixes the job, the failures and the pauses between them. The stories mostly wait, so many run at once. They
 * leave out what the manual excludes: `lock` and its guard are never out of action together.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { describe, test } from "vitest";
import { Random } from "../../../../sim/base/random.js";
import { byExtent } from "../../../support/extent.js";
import { ServeCluster } from "../../../support/processes/cluster.js";
import type { Lifetime } from "../../../support/processes/lifetime.js";
import { Holder, IDLE, signal, TTL, until } from "./holder.js";

const ROUNDS = byExtent({ quick: 1, all: 4 });
/** The number of stories on each of a round's two servers. Only the second server fails. */
const STORIES = [14, 6] as const;

/** Steps that keep the job's environment. All survive SIGTERM. */
const MARKED_STEPS = [
  "sh step.sh child &",
  "setsid sh step.sh session &",
  "(sh step.sh orphan &)",
  "(setsid sh step.sh daemon &)",
  "timeout 1h sh step.sh group &",
];
/** Steps that can only be found while they have a parent. */
const UNMARKED_STEPS = ["setsid env -i sh step.sh su &", "(setsid env -i sh step.sh su-orphan & sleep 2)"];
const WRAPPERS = [[], [], ["timeout", "1h"], ["setsid"]];
const TRAPS = ["", "trap 'exit 0' TERM", "trap : TERM INT"];

type Failure = (holder: Holder, random: Random) => unknown;

/** A moment: at once, very soon, or anywhere in the life of a lease. */
const pause = (random: Random) => sleep(random.below(random.pick([1, 100, 1000, TTL * 900])));
const toLock = (name: NodeJS.Signals) => (holder: Holder) => holder.process.kill(name);
const toGroup = (name: NodeJS.Signals) => (holder: Holder) =>
  holder.hasEnded || signal(-Number(holder.process.pid), name);
const toGuard = (name: NodeJS.Signals) => async (holder: Holder) => {
  const guard = await holder.guard();
  signal(guard, name);
  await holder.guard(name === "SIGKILL" ? guard : undefined);
};
const forAWhile = (begin: Failure, end: Failure) => async (holder: Holder, random: Random) => {
  begin(holder, random);
  await pause(random);
  end(holder, random);
};
const silence = (isSilent: boolean) => (holder: Holder) => {
  holder.relay.reset();
  holder.relay.isSilent = isSilent;
};

/** Failures of the job. */
const OF_THE_JOB: Record<string, Failure> = {
  "the command is killed": (holder) =>
    signal(holder.job().find(({ field }) => field("PPid") === `${holder.process.pid}`)?.pid, "SIGKILL"),
  "the steps are stopped": (holder) => {
    for (const { command, pid } of holder.job()) if (command.startsWith("sh step.sh")) signal(pid, "SIGSTOP");
  },
};

/** Failures after which `lock` may go on. */
const PASSING: Record<string, Failure> = {
  ...OF_THE_JOB,
  "the guard is killed": toGuard("SIGKILL"),
  "the guard is stopped": toGuard("SIGSTOP"),
  "lock gets SIGTERM": toLock("SIGTERM"),
  "lock gets SIGINT": toLock("SIGINT"),
  "the group gets SIGTERM": toGroup("SIGTERM"),
  "lock is stopped for a while": forAWhile(toLock("SIGSTOP"), toLock("SIGCONT")),
  "the group is stopped for a while": forAWhile(toGroup("SIGSTOP"), toGroup("SIGCONT")),
  "the network is silent for a while": forAWhile(silence(true), silence(false)),
};

/** Failures after which the lock must pass on. */
const FINAL: Record<string, Failure> = {
  "lock is killed": toLock("SIGKILL"),
  "the group is killed": toGroup("SIGKILL"),
  "lock is stopped": toLock("SIGSTOP"),
  "the group is stopped": toGroup("SIGSTOP"),
  "lock's event loop is blocked": toLock("SIGWINCH"),
  "lock crashes": toLock("SIGALRM"),
  "the network is silent": silence(true),
};

/** Failures that may come on top of a final one. */
const LATER: Record<string, Failure> = { ...OF_THE_JOB, "lock is killed": toLock("SIGKILL") };

/** Returns what went wrong, with the story. */
async function playStory(port: number, seed: number, lifetime: Lifetime, onQueued: () => void): Promise<string[]> {
  const random = new Random(seed);
  // The other stories begin to fail while `lock` is still starting its guard and its job.
  const isSettled = !random.oneIn(3);
  const steps = [...MARKED_STEPS, ...(isSettled ? UNMARKED_STEPS : [])].filter(() => !random.oneIn(3));
  const script = [random.pick(TRAPS), ...steps, "echo settled >> log", IDLE].join("\n");
  const wrapper = random.pick(WRAPPERS);
  const drawn = (count: number, from: typeof PASSING) =>
    Array.from({ length: count }, () => random.pick(Object.entries(from)));
  const finals = Object.entries(FINAL);
  // Consecutive seeds cover all final failures.
  const final = finals.slice(seed % finals.length).slice(0, 1);
  const failures = [...drawn(random.below(4), PASSING), ...final, ...drawn(random.below(2), LATER)];

  const holder = await Holder.start(port, lifetime, { script, wrapper });
  await holder.queued();
  onQueued();
  const fail = async () => {
    if (isSettled) await until("the steps", () => holder.hasEnded || holder.log.includes("settled"));
    // `lock` needs a look at the steps.
    if (isSettled) await sleep(2000);
    for (const [, failure] of failures) {
      await pause(random);
      await failure(holder, random);
    }
  };
  const [running] = await Promise.all([holder.rival(), fail()]);
  if (running.length === 0) return [];
  const story = failures.map(([name]) => name).join("; ");
  return [
    `seed ${seed}: ${story}. Still running: ${running.join(", ")}\n${wrapper.join(" ")}\n${script}\n${holder.output}`,
  ];
}

async function failServer(cluster: ServeCluster, random: Random): Promise<void> {
  for (let count = 0; count < 2; count++) {
    await pause(random);
    const isKilled = random.oneIn(2);
    await (isKilled ? cluster.kill(1) : cluster.process(1).kill("SIGSTOP"));
    await pause(random);
    await (isKilled ? cluster.start(1) : cluster.process(1).kill("SIGCONT"));
  }
}

describe.each(Array.from({ length: ROUNDS }, (_, round) => round))("round %i", (round) => {
  test.concurrent.for([
    { server: "healthy", count: STORIES[0], first: 100 * round },
    { server: "failing", count: STORIES[1], first: 100 * round + 50 },
  ])("no job outlasts its lock on a $server server", async ({ count, first, server }, { expect, onTestFinished }) => {
    const lifetime: Lifetime = (ending) => onTestFinished(async () => void (await ending(false)));
    const cluster = await ServeCluster.start(1, [], lifetime);
    const stories: Promise<string[]>[] = [];
    // One start at a time, because starting takes the processor from the other stories.
    for (let seed = first; seed < first + count; seed++)
      await new Promise<void>((onQueued) => {
        const story = playStory(cluster.port(1), seed, lifetime, onQueued);
        stories.push(story.catch((error: unknown) => [`seed ${seed}: ${error}`]).finally(onQueued));
      });
    if (server === "failing") await failServer(cluster, new Random(first));
    expect((await Promise.all(stories)).flat()).toEqual([]);
  });
});
