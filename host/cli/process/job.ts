/**
 * A job is a program together with all processes that it starts. A process group of its own would make them easy to
 * signal, but Node can only create one together with a new session. That would cut the job off from the terminal, and
 * from a supervisor that kills our group. So the job's processes are looked up in the table of processes.
 *
 * Every descendant is a step of the job, also in a session of its own: nothing tells a daemon from a step under
 * `su -c`.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { tell } from "./output.js";
import { listProcesses, type ProcessEntry } from "./process-table.js";

/** A process of another user cannot be killed, and may start new ones for ever. */
const MAX_KILL_ROUNDS = 100;
/** The ms between two checks whether a job has ended. */
const POLL_MS = 100;
/** The number of checks after which the wait is reported. */
const QUIET_POLLS = 10;
/** Even listing the pids takes about 2 µs each, so a job is followed less often on a computer with many processes. */
const PAUSE_MS_PER_PROCESS = 0.6;

export class Job {
  /** The identities of the processes that were found so far. They stay part of the job when their parent ends. */
  #known: ReadonlySet<string>;
  /** The pids that the latest listing had outside the job. A process never becomes a descendant after its start. */
  #others: ReadonlySet<number> = new Set();
  #listedAt = 0;
  readonly #terminated = new Set<number>();

  /**
   * @param root returns the program's pid while it runs
   * @param mark a `NAME=value` that only this job has in its environment. It identifies orphans, such as the step of
   *   a shell that Ctrl-C has ended
   * @param known the result of {@link follow} in another process
   */
  constructor(
    private readonly root: () => number | undefined,
    readonly mark: string,
    known: readonly string[] = [],
    private readonly list = listProcesses,
  ) {
    this.#known = new Set(known);
  }

  /** Returns the pids of the job's running processes, oldest first, and remembers those processes. */
  scan(): Set<number> {
    return this.#find((entry) => entry.environment().includes(this.mark), new Set());
  }

  /**
   * A cheaper {@link scan}, which reads only the job's processes and new ones, and looks for no unknown orphans.
   * Returns the identities of the job's processes.
   */
  follow(): string[] {
    const isDue = performance.now() - this.#listedAt >= this.#others.size * PAUSE_MS_PER_PROCESS;
    if (isDue || this.#known.size === 0) this.#find(() => false, this.#others);
    return [...this.#known];
  }

  #find(isMarked: (entry: ProcessEntry) => boolean, skipped: ReadonlySet<number>): Set<number> {
    const others = new Set<number>();
    const all = this.list(process.platform, (pid) => {
      if (skipped.has(pid)) others.add(pid);
      return skipped.has(pid);
    });
    const found = all.filter((each) => this.#known.has(each.identity) || isMarked(each));
    const pids = new Set([this.root() ?? [], found.map(({ pid }) => pid)].flat());
    // The loop also visits the pids that it adds.
    for (const ancestor of pids) for (const { parent, pid } of all) if (parent === ancestor) pids.add(pid);
    const own = all.filter(({ pid }) => pids.has(pid));
    // A failed listing must not make the job forget its processes.
    if (all.length > 0) this.#known = new Set(own.map(({ identity }) => identity));
    for (const { pid } of all) if (!pids.has(pid)) others.add(pid);
    this.#others = others;
    this.#listedAt = performance.now();
    return new Set([this.root() ?? [], oldestFirst(own)].flat());
  }

  /** Signals the job's processes. None gets SIGTERM twice, which many programs take as an order to skip their cleanup. */
  terminate(): void {
    this.#signal("SIGTERM", this.#terminated);
  }

  /** Kills the job's processes, and those that they have started since they were found. */
  kill(): void {
    const killed = new Set<number>();
    for (let round = 0; round < MAX_KILL_ROUNDS && this.#signal("SIGKILL", killed); round++);
  }

  /**
   * Signals the processes that are not in `done`, and adds them. Returns whether there were any.
   *
   * The oldest come first. Otherwise, a script would start its next step when the present one ends, and without the
   * mark that orphan would never be found. Stopping the job beforehand is not safe: if a kill orphans a process group
   * with a stopped member, the whole group gets SIGHUP and SIGCONT, and the job shares its group with our caller.
   */
  #signal(signal: NodeJS.Signals, done: Set<number>): boolean {
    const pids = [...this.scan()].filter((pid) => !done.has(pid));
    for (const pid of pids) {
      done.add(pid);
      try {
        process.kill(pid, signal);
      } catch {
        // It has ended, or belongs to another user.
      }
    }
    return pids.length > 0;
  }
}

/** Start times are coarse. Among equal ones, a parent comes before its children, and otherwise the pids decide. */
function oldestFirst(entries: readonly ProcessEntry[]): number[] {
  const sorted = entries.toSorted((a, b) => a.start - b.start || a.pid - b.pid);
  const parents = new Map(sorted.map(({ parent, pid }) => [pid, parent]));
  const takeWithAncestors = (pid: number): number[] => {
    const parent = parents.get(pid);
    parents.delete(pid);
    return parent === undefined ? [] : [...takeWithAncestors(parent), pid];
  };
  return sorted.flatMap(({ pid }) => takeWithAncestors(pid));
}

/** Waits until a job has ended. Its processes get SIGTERM and SIGKILL after the given ms. */
export async function endJob(job: Job, terminateAfter: number, killAfter: number): Promise<void> {
  const begun = performance.now();
  let isTerminated = false;
  for (let round = 0, pids = job.scan(); pids.size > 0; round++, pids = job.scan()) {
    const waited = performance.now() - begun;
    if (round === QUIET_POLLS) tell(`waiting for the command's remaining processes: ${[...pids].join(", ")}`);
    if (waited >= killAfter) job.kill();
    // Only once, because a cleanup may start further processes.
    else if (waited >= terminateAfter && !isTerminated) job.terminate();
    isTerminated = waited >= terminateAfter;
    await sleep(waited < killAfter ? Math.min(POLL_MS, killAfter - waited) : POLL_MS);
  }
}
