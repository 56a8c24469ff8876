/** One node of `metalraft cluster`: a `serve` process, and its last known state. */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { serverOptions } from "../process/engine-options.js";
import { withoutNodeSettings } from "../process/environment.js";
import { readReport } from "../serve/serve-report.js";

/** How much of a log's end is shown if a node ends unexpectedly, in bytes and in lines. */
const TAIL_BYTES = 4096;
const TAIL_LINES = 5;

/** The metalraft command. */
export const MAIN = fileURLToPath(new URL("../main.js", import.meta.url));

export interface ClusterNodeOptions {
  readonly id: number;
  /** Arguments of the metalraft command. */
  readonly args: readonly string[];
  readonly logFile: string;
  /** Is called when the node's process has reported a change. */
  readonly onReport: () => void;
  /** Is called when the node's process has ended. */
  readonly onEnd: () => void;
}

export class ClusterNode {
  readonly id: number;
  readonly logFile: string;
  /** HTTP is served and the node has recovered. */
  serving = false;
  /** The leader, as far as this node knows; 0 for none. */
  leader = 0;
  term = 0;
  /** The ids of the members, as this node has them. */
  members: readonly number[] = [];
  /** How the process ended; undefined while it runs. */
  end: string | undefined;
  readonly #child: ChildProcess;
  readonly #ended: Promise<void>;

  /** Starts the process. */
  constructor({ id, args, logFile, onReport, onEnd }: ClusterNodeOptions) {
    this.id = id;
    this.logFile = logFile;
    const log = openSync(logFile, "a");
    // A group of its own, because Ctrl-C is for the cluster, which stops its nodes in order.
    this.#child = spawn(process.execPath, [...serverOptions(), MAIN, ...args], {
      stdio: ["ignore", "ignore", log, "ipc"],
      env: withoutNodeSettings(),
      detached: true,
      windowsHide: true,
    });
    closeSync(log);
    this.#child.on("message", (message) => {
      const heard = readReport(message);
      if (heard?.kind === "serving") this.serving = true;
      if (heard?.kind === "members") this.members = heard.members;
      if (heard?.kind === "leader") {
        this.leader = heard.leader;
        this.term = heard.term;
      }
      onReport();
    });
    this.#ended = new Promise((resolve) => {
      const ended = (how: string) => {
        if (this.end !== undefined) return;
        this.end = how;
        resolve();
        onEnd();
      };
      this.#child.once("error", (error) => ended(`could not be started: ${error.message}`));
      this.#child.once("exit", (code, signal) =>
        ended(signal === null ? `exit status ${code}` : `killed by ${signal}`),
      );
    });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  get running(): boolean {
    return this.end === undefined;
  }

  /**
   * Closes the channel to the process, which then stops, and kills it after `timeout` ms. All nodes stop at once, so
   * there is no signal: that would make the leader look for a successor.
   * @returns whether it stopped without being killed.
   */
  async stop(timeout: number): Promise<boolean> {
    if (!this.running) return true;
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<"late">((resolve) => {
      timer = setTimeout(resolve, timeout, "late");
    });
    const { connected } = this.#child;
    if (connected) this.#child.disconnect();
    // A process that is still loading has nothing to clean up, and a signal ends it at once.
    if (!connected || !this.serving) this.#child.kill("SIGTERM");
    const outcome = await Promise.race([this.#ended, late]);
    clearTimeout(timer);
    if (outcome !== "late") return true;
    this.kill();
    await this.#ended;
    return false;
  }

  /** Kills the process at once. */
  kill(): void {
    if (this.running) this.#child.kill("SIGKILL");
  }

  /** The last lines of its log. */
  tail(): string[] {
    const log = openSync(this.logFile, "r");
    try {
      const { size } = fstatSync(log);
      const bytes = Buffer.alloc(Math.min(size, TAIL_BYTES));
      const length = readSync(log, bytes, 0, bytes.length, size - bytes.length);
      return bytes.toString("utf8", 0, length).trimEnd().split("\n").slice(-TAIL_LINES);
    } finally {
      closeSync(log);
    }
  }
}
