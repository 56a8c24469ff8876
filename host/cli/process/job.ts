/**
 * A job is a program together with all processes that it starts. A process group of its own would make them easy to
 * signal, but Node can only create one together with a new session. That would cut the job off from the terminal, and
 * from a supervisor that kills our group. So the job's processes are looked up in the table of processes.
 *
 * A process that starts a session of its own is a daemon: it leaves the job, together with its descendants. Only the
 * program itself is part of the job in any session.
 */

import { listProcesses } from "./process-table.js";

/** A process of another user cannot be killed, and may start new ones for ever. */
const MAX_KILL_ROUNDS = 100;

export class Job {
  /** The identities of the processes that were found so far. They stay part of the job when their parent ends. */
  readonly #known = new Set<string>();
  readonly #terminated = new Set<number>();

  /**
   * @param root returns the program's pid while it runs
   * @param mark a `NAME=value` that only this job has in its environment. It identifies the orphans in our session,
   *   such as the step of a shell that Ctrl-C has ended
   */
  constructor(
    private readonly root: () => number | undefined,
    private readonly mark: string,
    private readonly list = listProcesses,
  ) {}

  /** Returns the pids of the job's running processes, and remembers those processes. */
  scan(): Set<number> {
    const all = this.list();
    const session = all.find(({ pid }) => pid === process.pid)?.session;
    const steps = all.filter(({ leadsSession }) => !leadsSession);
    const found = steps.filter(
      (each) => this.#known.has(each.identity) || (each.session === session && each.environment().includes(this.mark)),
    );
    const pids = new Set([this.root() ?? [], found.map(({ pid }) => pid)].flat());
    // The loop also visits the pids that it adds.
    for (const ancestor of pids) for (const { parent, pid } of steps) if (parent === ancestor) pids.add(pid);
    for (const { identity, pid } of all) if (pids.has(pid)) this.#known.add(identity);
    return pids;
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

  /** Signals the processes that are not in `done`, and adds them. Returns whether there were any. */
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
