/**
 * Identifies the process that owns a directory, and checks whether it still runs.
 *
 * A process id alone is not enough: ids are reused, and each container has its own. Together with the start time, boot
 * id and process-id namespace it identifies a process that this one can see. Nobody here can tell whether a process in
 * another container or on another host runs, or a worker thread of any process; directory-lock.ts watches its lock file
 * instead. The same holds for any other process on a system without /proc, where its id may have been reused.
 */

import { readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";
import { threadId } from "node:worker_threads";
import { codeOf } from "../../../base/fs-errors.js";

export const UNKNOWN = "0";
/** The initial namespace of a Linux system has this number (PROC_PID_INIT_INO). All processes are visible in it. */
const INITIAL_NAMESPACE = "4026531836";
/** Positions in /proc/<pid>/stat, counted from the first field after the command's closing parenthesis (proc(5), fields
 * 3 and 22). */
const STAT_STATE = 0;
const STAT_START_TIME = 19;
/** States of a process that has ended but whose parent has not collected it yet. */
const ENDED_STATES = ["Z", "X"];

/** Identifies a process, even if another one has the same id before, after, or in another container. */
export interface ProcessIdentity {
  readonly pid: number;
  /** When the process started: in clock ticks since boot, or without /proc in ms since 1970; "0" if unknown. */
  readonly startTime: string;
  /** Random for each start of the system; "0" if unknown. */
  readonly bootId: string;
  /** Number of the process-id namespace; "0" if unknown. */
  readonly namespace: string;
  /** Name of its host or container, for messages; "0" if unknown. */
  readonly host: string;
  /** The id of the worker thread; 0 for the main thread, which lives as long as the process. */
  readonly thread: number;
}

/** Everything that is known about the process with this id, running or not. */
export function identify(pid: number): ProcessIdentity {
  return {
    pid,
    startTime:
      readStat(pid)?.[STAT_START_TIME] ?? (pid === process.pid ? `${Math.floor(performance.timeOrigin)}` : UNKNOWN),
    bootId: readProc("sys/kernel/random/boot_id")?.trim() ?? UNKNOWN,
    namespace: namespaceOf(pid),
    host: hostname(),
    thread: pid === process.pid ? threadId : 0,
  };
}

type Liveness = "running" | "ended" | "unknown";

/** Whether an owner runs: "unknown" if `self` cannot see it. */
export function livenessOf(owner: ProcessIdentity, self: ProcessIdentity): Liveness {
  const liveness = processLivenessOf(owner, self);
  const isThisThread = owner.pid === self.pid && owner.startTime === self.startTime && owner.thread === self.thread;
  // A worker thread may have ended, and its process still run. Without /proc, the running process may be another one.
  const isUncertain = owner.thread !== 0 || owner.bootId === UNKNOWN;
  return liveness === "running" && isUncertain && !isThisThread ? "unknown" : liveness;
}

/** Whether the process of an owner runs. */
export function processLivenessOf(owner: ProcessIdentity, self: ProcessIdentity): Liveness {
  // It ran on another host, or on this one before its last start.
  if (owner.bootId !== self.bootId) return "unknown";
  if (owner.bootId === UNKNOWN && ![UNKNOWN, self.host].includes(owner.host)) return "unknown";
  if (owner.namespace !== UNKNOWN && owner.namespace !== self.namespace) return "unknown";
  if (isRunning(owner)) return "running";
  const isVisible = owner.namespace !== UNKNOWN || [UNKNOWN, INITIAL_NAMESPACE].includes(self.namespace);
  return isVisible ? "ended" : "unknown";
}

function isRunning({ pid, startTime }: ProcessIdentity): boolean {
  try {
    process.kill(pid, 0);
  } catch (cause) {
    // Any other error, such as a missing permission, means that the process exists.
    if (codeOf(cause) === "ESRCH") return false;
  }
  const stat = readStat(pid);
  // It may be hidden from this process, and still run.
  if (stat === undefined) return true;
  return stat[STAT_START_TIME] === startTime && !ENDED_STATES.includes(stat[STAT_STATE] ?? "");
}

/** The fields of /proc/<pid>/stat from the state on; undefined if the file does not exist. */
function readStat(pid: number): string[] | undefined {
  const stat = readProc(`${procName(pid)}/stat`);
  // The command is in parentheses and may contain any character, even parentheses.
  return stat?.slice(stat.lastIndexOf(")") + 2).split(" ");
}

function namespaceOf(pid: number): string {
  try {
    return /\d+/.exec(readlinkSync(`/proc/${procName(pid)}/ns/pid`))?.[0] ?? UNKNOWN;
  } catch {
    return UNKNOWN;
  }
}

/** A process's name in /proc. This one is "self", because a /proc of another namespace gives it another number. */
function procName(pid: number): string {
  return pid === process.pid ? "self" : String(pid);
}

/** A file below /proc. It may be hidden from this process, so every error counts as a missing file. */
function readProc(path: string): string | undefined {
  try {
    return readFileSync(`/proc/${path}`, "utf8");
  } catch {
    return undefined;
  }
}
