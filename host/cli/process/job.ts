/**
 * A job is a program together with all processes that it starts. A process group of its own would make them easy to
 * signal, but Node can only create one together with a new session. That would cut the job off from the terminal, and
 * from a supervisor that kills our group. So the job's processes are looked up in the table of processes.
 *
 * A process that starts a session of its own is a daemon: it leaves the job, together with its descendants. Only the
 * program itself is part of the job in any session.
 */

import { listProcesses } from "./process-table.js";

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
  ) {}

  /** Returns the pids of the job's running processes, and remembers those processes. */
  scan(): Set<number> {
    const all = listProcesses();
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
  kill(signal: "SIGTERM" | "SIGKILL"): void {
    for (const pid of this.scan()) {
      if (signal === "SIGTERM" && this.#terminated.has(pid)) continue;
      this.#terminated.add(pid);
      try {
        process.kill(pid, signal);
      } catch {
        // It has ended, or belongs to another user.
      }
    }
  }
}
