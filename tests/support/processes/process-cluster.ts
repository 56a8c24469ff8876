/**
 * The harness for clusters of processes on loopback. It tracks the processes, keeps their files in one directory, and kills them
 * at the end. A subclass says how one kind of member starts.
 */

import { join } from "node:path";
import { type CliOptions, CliProcess, type Ended, type Ran, runCli, temporaryDirectory } from "./harness.js";
import { type Lifetime, untilTestEnds } from "./lifetime.js";

export abstract class ProcessCluster {
  readonly directory: string;
  /** The latest process of each member. */
  protected readonly processes = new Map<number, CliProcess>();
  readonly #running = new Set<number>();

  constructor(private readonly lifetime: Lifetime = untilTestEnds) {
    this.directory = temporaryDirectory(lifetime);
  }

  /** The processes that were started and not ended, whether they are members or not. */
  get running(): number[] {
    return [...this.#running];
  }

  /** The standard error of all incarnations of a member. */
  logFile(id: number): string {
    return join(this.directory, `node-${id}.log`);
  }

  process(id: number): CliProcess {
    const found = this.processes.get(id);
    if (found === undefined) throw new RangeError(`no process was started for node ${id}`);
    return found;
  }

  /** Ends a process with a signal and waits until it is gone. */
  async end(id: number, signal: NodeJS.Signals): Promise<Ended> {
    this.process(id).kill(signal);
    return await this.ended(id);
  }

  /** Waits for a process that ends by itself. */
  ended(id: number): Promise<Ended> {
    this.#running.delete(id);
    return this.process(id).ended;
  }

  /** Starts a new incarnation of a member, and waits for nothing. */
  protected spawn(id: number, args: readonly string[], options: CliOptions = {}): CliProcess {
    const started = new CliProcess(args, { log: this.logFile(id), lifetime: this.lifetime, ...options });
    this.processes.set(id, started);
    this.#running.add(id);
    return started;
  }

  /** Runs a command against the running processes. */
  protected runAgainst(addressOf: (id: number) => string, args: readonly string[]): Promise<Ran> {
    return runCli([...args, ...this.running.flatMap((id) => ["--node", addressOf(id)])]);
  }
}
