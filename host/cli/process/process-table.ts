/** The running processes of this computer: from /proc on Linux, where small images have no `ps`, otherwise from `ps`. */

import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  /** Higher for a process that has started later. Pids do not tell that, because they wrap around. */
  readonly start: number;
  /** The pid with the start time, because pids are reused. */
  readonly identity: string;
  /** Returns a text that contains its variables, unless it belongs to another user. */
  environment(): string;
}

/**
 * Lists the processes, without zombies. The list is empty on Windows.
 * @param skips says which processes to leave out of /proc, where reading each one takes time
 */
export function listProcesses(platform = process.platform, skips = (_pid: number) => false): ProcessEntry[] {
  // /proc may be missing, or show the pids of another namespace.
  if (platform === "linux" && existsSync(`/proc/self/task/${process.pid}`))
    return readdirSync("/proc")
      .filter((name) => Number(name) > 0 && !skips(Number(name)))
      .flatMap(fromProc);
  if (platform === "linux" || platform === "win32") return [];
  const args = ["axeww", "-o", "pid=,ppid=,stat=,lstart=,command="];
  const env = { LC_ALL: "C", TZ: "UTC" };
  const { stdout } = spawnSync("/bin/ps", args, { encoding: "utf8", env, maxBuffer: 1 << 28 });
  const rows = (stdout ?? "").matchAll(/^ *(\d+) +(\d+) +[^Z ]\S* +(.{24})(.*)/gm);
  return [...rows].map(([, pid, parent, start, rest = ""]) => {
    const identity = `${pid} ${start}`;
    const time = Date.parse(`${start} UTC`);
    return { pid: Number(pid), parent: Number(parent), start: time, identity, environment: () => rest };
  });
}

function fromProc(pid: string): ProcessEntry[] {
  const read = (file: string) => {
    try {
      return readFileSync(`/proc/${pid}/${file}`, "utf8");
    } catch {
      return "";
    }
  };
  // The fields after the program's name, which may contain spaces and parentheses. See proc_pid_stat(5).
  const {
    0: state,
    1: parent,
    19: start,
  } = read("stat")
    .replace(/^.*\) /s, "")
    .split(" ");
  if (start === undefined || state === "Z") return [];
  const environment = () => read("environ");
  return [{ pid: Number(pid), parent: Number(parent), start: Number(start), identity: `${pid} ${start}`, environment }];
}
