/** How a job's processes are found and ended, on a simulated table of processes. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { runProgram } from "../../../../host/cli/process/child.js";
import { endJob, Job } from "../../../../host/cli/process/job.js";
import { listProcesses, type ProcessEntry } from "../../../../host/cli/process/process-table.js";
import { Random } from "../../../../sim/base/random.js";

const MARK = "LOCK=a";
/** Above every real pid. */
const FIRST_PID = 2 ** 30;

/** Processes that end only by SIGKILL, on a virtual clock. */
class Computer {
  readonly running = new Map<number, ProcessEntry>();
  readonly signals: [pid: number, signal: unknown][] = [];
  /** The number of entries that listings have read. */
  reads = 0;
  now = 0;
  #starts = 0;

  constructor() {
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(performance, "now").mockImplementation(() => this.now);
    vi.spyOn(process, "kill").mockImplementation((pid, signal) => {
      this.signals.push([pid, signal]);
      if (signal === "SIGKILL") this.end(pid);
      return true;
    });
  }

  /** Takes the lowest free pid, so pids are reused. */
  start(parent: number, environment = ""): number {
    let pid = FIRST_PID;
    while (this.running.has(pid)) pid++;
    const start = this.#starts++;
    this.running.set(pid, { pid, parent, start, identity: `${pid} ${start}`, environment: () => environment });
    return pid;
  }

  end(pid: number): void {
    this.running.delete(pid);
    for (const each of this.running.values())
      if (each.parent === pid) this.running.set(each.pid, { ...each, parent: 1 });
  }

  readonly list: typeof listProcesses = (_, skips) => {
    const entries = [...this.running.values()].reverse().filter(({ pid }) => skips?.(pid) !== true);
    this.reads += entries.length;
    return entries;
  };
}

test.each([1, 2, 3, 4, 5])("a guard kills all of a job that was followed, and nothing else (seed %i)", (seed) => {
  const [computer, random] = [new Computer(), new Random(seed)];
  const init = computer.start(1);
  let root: number | undefined;
  const job = new Job(() => root, MARK, [], computer.list);
  job.follow();
  root = computer.start(init, MARK);
  const own = new Set([root]);
  for (let step = 0; step < 300; step++) {
    const pid = random.pick([...computer.running.keys()]);
    if (pid !== init && pid !== root && random.oneIn(3)) {
      computer.end(pid);
      own.delete(pid);
    } else if (own.has(pid)) own.add(computer.start(pid, random.pick([MARK, ""])));
    else computer.start(pid, "LOCK=b");
    computer.now += 500;
    if (random.oneIn(10)) job.scan();
    else job.follow();
  }
  const known = job.follow();
  // These come after the last report. One is an orphan, and one has the pid of a step that has ended.
  const [, step = root] = own;
  computer.end(step);
  own.delete(step);
  computer.start(init);
  own.add(computer.start(1, MARK));
  new Job(() => undefined, MARK, known, computer.list).kill();
  expect(computer.signals.toSorted()).toEqual([...own].map((pid) => [pid, "SIGKILL"]).sort());
});

test.each(["terminate", "kill"] as const)("%s reaches a script before its steps, so it starts no next one", (end) => {
  const [computer, random] = [new Computer(), new Random(1)];
  const others = Array.from({ length: 40 }, () => computer.start(1));
  const steps: number[] = [];
  // The steps get the pids in any order, as after a wrap-around. A script may also wait for the output of an orphan.
  while (others.length > 0) {
    for (const pid of others.splice(random.below(others.length), 1)) computer.end(pid);
    steps.push(computer.start(random.pick([1, ...steps]), MARK));
  }
  new Job(() => undefined, MARK, [], computer.list)[end]();
  expect(computer.signals.map(([pid]) => pid)).toEqual(steps);
});

test("within one tick of the clock, the command comes first, then parents, and then lower pids", () => {
  // The pids wrap around between the scripts 901 and 902, and their step 5. The process 4 is an orphan.
  const parents = { 100: 900, 4: 1, 5: 902, 900: 1, 901: 900, 902: 901, 99: 900 };
  const entries = Object.entries(parents).map(([pid, parent]) => {
    return { pid: Number(pid), parent, start: 7, identity: pid, environment: () => MARK };
  });
  const orderWith = (root?: number) => [
    ...new Job(
      () => root,
      MARK,
      [],
      () => entries.toReversed(),
    ).scan(),
  ];
  expect(orderWith(900)).toEqual([900, 4, 901, 902, 5, 99, 100]);
  expect(orderWith(undefined)).toEqual([4, 900, 901, 902, 5, 99, 100]);
});

test("an idle job is followed without reading other processes, and less often among many", () => {
  const computer = new Computer();
  for (let count = 0; count < 1500; count++) computer.start(1);
  let root: number | undefined;
  const job = new Job(() => root, MARK, [], computer.list);
  job.follow();
  root = computer.start(1);
  expect(job.follow()).toHaveLength(1);
  computer.reads = 0;
  for (; computer.now <= 10_000; computer.now += 500) job.follow();
  expect(computer.reads).toBe(10);
});

test.runIf(process.platform === "linux")("a listing leaves out what it is told to skip", () => {
  const listed = listProcesses("linux", (pid) => pid !== process.pid);
  expect(listed).toMatchObject([{ pid: process.pid, parent: process.ppid }]);
});

test.runIf(process.platform === "linux")(
  "a listing has start times, copes with odd names, and omits zombies",
  async () => {
    // `sleep` does not wait for the child that it inherits from the shell.
    const script = "printf 'a) b\\n) c' > /proc/$$/comm; echo $$; read line; sleep 0.1 & echo $!; exec sleep 600";
    const shell = spawn("sh", ["-c", script], { env: { ...process.env, LOCK: "a" } });
    onTestFinished(() => void shell.kill());
    const find = (pid: unknown) => listProcesses().find((each) => each.pid === pid);
    const statOf = (pid: unknown) => readFileSync(`/proc/${pid}/stat`, "utf8").split(" ");
    await once(shell.stdout, "data");
    const entry = find(shell.pid);
    expect(entry?.environment()).toContain(MARK);
    shell.stdin.write("go\n");
    const zombie = Number(await once(shell.stdout, "data"));
    await vi.waitUntil(() => statOf(zombie)[2] === "Z" && statOf(shell.pid)[1] === "(sleep)");
    expect(find(zombie)).toBeUndefined();
    const start = Number(statOf(shell.pid)[21]);
    expect(entry).toMatchObject({ parent: process.pid, start, identity: `${shell.pid} ${start}` });
  },
);

test("a failed listing does not make a job forget its processes", () => {
  const computer = new Computer();
  const pid = computer.start(1);
  const list = vi.fn(computer.list).mockReturnValueOnce([]);
  const job = new Job(() => undefined, MARK, [`${pid} 0`], list);
  expect([job.scan(), job.scan()]).toEqual([new Set(), new Set([pid])]);
});

test("the end of a job is one SIGTERM, which spares the cleanup, and then SIGKILL", async () => {
  const computer = new Computer();
  const [early, other] = [computer.start(1, MARK), computer.start(1)];
  const signalledAt: string[] = [];
  let cleanup = 0;
  const job = new Job(() => undefined, MARK, [], computer.list);
  job.terminate();
  const step = computer.start(early);
  // Each check takes a second.
  const waiting = {
    scan() {
      signalledAt.push(...computer.signals.splice(0).map(([pid, signal]) => `${computer.now} ${pid} ${signal}`));
      computer.now += 1000;
      if (computer.now === 3000) cleanup = computer.start(step);
      return job.scan();
    },
    terminate: () => job.terminate(),
    kill: () => job.kill(),
  };
  await endJob(waiting as Job, 2000, 5000);
  const killed = [early, step, cleanup].map((pid) => `5000 ${pid} SIGKILL`);
  expect(signalledAt.sort()).toEqual([`0 ${early} SIGTERM`, `2000 ${step} SIGTERM`, ...killed]);
  expect([...computer.running.keys()]).toEqual([other]);
});

test("a program does not start if its lock is overdue, as after a stop in the wait queue", () => {
  const options = { env: { LOCK: "a" }, mark: "LOCK", grace: 1000, timeLeft: () => ({ terminate: 0, kill: 100 }) };
  expect(() => runProgram("true", [], options)).toThrow("the lock was lost before true could start");
});

test("a step that was started just before SIGKILL is killed too", () => {
  const entry = (pid: number) => {
    return { pid, parent: 1, start: 0, identity: `${pid}`, environment: () => "LOCK=a" };
  };
  const self = { ...entry(process.pid), environment: () => "" };
  const running = new Set([2 ** 30]);
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(process, "kill").mockImplementation((pid) => {
    running.delete(pid);
    if (pid === 2 ** 30) running.add(2 ** 30 + 1);
    return true;
  });
  new Job(
    () => undefined,
    "LOCK=a",
    [],
    () => [self, ...[...running].map(entry)],
  ).kill();
  expect([...running]).toEqual([]);
});
