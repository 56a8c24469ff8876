/** A process, as its disk sees it. */

/** The process that makes these calls. */
export interface Process {
  readonly alive: boolean;
  /** Schedules an event for this process after some microseconds, if it still exists then. */
  later(microseconds: number, task: () => void): void;
  /** Its timer. Without one, a wait for a file descriptor uses the real timers. */
  after?(ms: number, task: () => void): void;
  /**
   * A call of this name takes effect, and power may fail at this point.
   * @param file the file that it opens
   */
  onCall(call: string, file?: string): void;
}
