/** A process, as its disk sees it. */

/** A process that makes calls of a simulated disk. */
export interface Process {
  readonly alive: boolean;
  /** Schedules an event for this process after some microseconds, if it still exists then. */
  later(microseconds: number, task: () => void): void;
  /** Starts a timer of the process. Without this method, a wait for a file descriptor uses the real timers. */
  after?(ms: number, task: () => void): void;
  /**
   * Called when a disk call of this name takes effect. Power may fail at this point.
   * @param file the file that it opens
   */
  onCall(call: string, file?: string): void;
}
