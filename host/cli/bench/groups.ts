/**
 * Many durable groups of three nodes in three processes on loopback. Measures the time until all have leaders, the cost
 * of an idle group with and without rest, and the cost of commits with one group busy and with all busy.
 */

import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { GROUP_CAPACITY } from "../../groups/capacity.js";
import { LOOPBACK } from "../cluster/cluster-directory.js";
import { tell, UsageError } from "../process/output.js";
import { findFreePorts } from "../process/ports.js";
import { makeTemporaryDirectory, removeTemporary } from "../process/temporary-directory.js";
import type { Ask, Load, Payload, Question, Reply, Status } from "./groups-protocol.js";
import { type BenchResult, timed } from "./result.js";

const PROCESSES = 3;
const PAIRS = (PROCESSES * (PROCESSES - 1)) / 2;
const FIRST_PORT = 8401;
/** Time limit for all groups to elect or to rest, so that the benchmark cannot hang. */
const TIMEOUT_MS = 180_000;
const POLL_MS = 50;
const IDLE_MS = 10_000;
const WARM_UP_MS = 1500;
const LOAD_MS = 5000;
const PAYLOAD = 128;
/** Commands in progress: in the one busy group, and in each when all are busy. */
const OUTSTANDING_ONE = 32;
const OUTSTANDING_ALL = 1;

/** A process, and its open requests. */
class Child {
  readonly #process: ChildProcess;
  readonly #waiting = new Map<number, { resolve: (response: Payload) => void; reject: (error: Error) => void }>();
  #asked = 0;

  constructor() {
    this.#process = fork(fileURLToPath(new URL("./groups-node.js", import.meta.url)));
    this.#process.on("message", ({ response, failure, number }: Reply) => {
      const waiting = this.#waiting.get(number);
      this.#waiting.delete(number);
      if (failure === undefined) waiting?.resolve(response);
      else waiting?.reject(new UsageError(`a process of the benchmark failed: ${failure}`));
    });
    this.#process.on("exit", () => {
      for (const { reject } of this.#waiting.values()) reject(new UsageError("a process of the benchmark ended"));
      this.#waiting.clear();
    });
  }

  ask(ask: Ask): Promise<Payload> {
    this.#asked++;
    const question: Question = { number: this.#asked, ask };
    return new Promise((resolve, reject) => {
      this.#waiting.set(question.number, { resolve, reject });
      this.#process.send(question);
    });
  }

  async status(): Promise<Status> {
    return (await this.ask({ ask: "status" })) as Status;
  }

  async load(ask: Omit<Extract<Ask, { ask: "load" }>, "ask">): Promise<Load> {
    return (await this.ask({ ask: "load", ...ask })) as Load;
  }

  end(): void {
    if (this.#process.connected) this.#process.disconnect();
  }
}

/** The processes with their groups, and their directory. */
class GroupProcesses {
  readonly #directory = makeTemporaryDirectory("bench-groups");
  readonly #children: Child[] = [];

  constructor(
    readonly groups: number,
    private readonly quiesceRounds: number,
  ) {}

  /** Resolves when every process has a node in every group. */
  async start(): Promise<void> {
    const ports = await findFreePorts(LOOPBACK, FIRST_PORT, PROCESSES);
    const members = ports.map((port, i) => ({ id: i + 1, address: `${LOOPBACK}:${port}` }));
    const { groups, quiesceRounds } = this;
    const starts = members.map(({ id }) => {
      const child = new Child();
      this.#children.push(child);
      return child.ask({
        ask: "start",
        id,
        members,
        groups,
        directory: join(this.#directory, String(id)),
        quiesceRounds,
      });
    });
    await Promise.all(starts);
  }

  statuses(): Promise<Status[]> {
    return Promise.all(this.#children.map((child) => child.status()));
  }

  /**
   * Waits until all processes are in the wanted state.
   * @returns the ms that it took
   */
  async until(what: string, isSo: (status: Status) => boolean): Promise<number> {
    const begun = performance.now();
    for (;;) {
      if ((await this.statuses()).every(isSo)) return performance.now() - begun;
      if (performance.now() - begun > TIMEOUT_MS) {
        throw new UsageError(`gave up after waiting ${TIMEOUT_MS / 1000} s for all groups to ${what}`);
      }
      await pause(POLL_MS);
    }
  }

  /** Sends commands to the groups' leaders for a while; "one" means the first group that the first process leads. */
  async load(groups: "one" | "all", outstanding: number, milliseconds: number): Promise<Load> {
    const busy = groups === "all" ? this.#children : this.#children.slice(0, 1);
    const ask = { groups, outstanding, payload: PAYLOAD, milliseconds };
    const loads = await Promise.all(busy.map((child) => child.load(ask)));
    return { commits: sum(loads.map(({ commits }) => commits)), refused: sum(loads.map(({ refused }) => refused)) };
  }

  async stop(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.ask({ ask: "stop" }).catch(() => undefined)));
    for (const child of this.#children) child.end();
    removeTemporary(this.#directory);
  }
}

/** Runs the benchmark with temporary processes. */
export async function runGroups(groups: number): Promise<BenchResult[]> {
  const withQuiescence = new GroupProcesses(groups, GROUP_CAPACITY.quiesceRounds);
  const rows: BenchResult[] = [];
  try {
    const elected = await elect(withQuiescence);
    tell(`groups: ${groups} groups have leaders; waiting for them to rest ...`);
    const quiesced = await withQuiescence.until("rest", ({ quiescent }) => quiescent === groups);
    rows.push(await measureIdle(withQuiescence, "at rest", { ...elected, msUntilAllRest: round(quiesced) }));
    rows.push(await measureLoad(withQuiescence, "one", OUTSTANDING_ONE));
    rows.push(await measureLoad(withQuiescence, "all", OUTSTANDING_ALL));
  } finally {
    await withQuiescence.stop();
  }
  const without = new GroupProcesses(groups, 0);
  try {
    rows.push(await measureIdle(without, "with heartbeats", await elect(without)));
  } finally {
    await without.stop();
  }
  return rows;
}

async function elect(processes: GroupProcesses): Promise<Record<string, number | string>> {
  const begun = performance.now();
  await processes.start();
  const placed = performance.now() - begun;
  const elected = await processes.until("elect leaders", ({ led }) => led === processes.groups);
  const statuses = await processes.statuses();
  return {
    msToPlace: round(placed),
    msUntilAllHaveLeaders: round(elected),
    leadersOnEachProcess: statuses.map(({ leads }) => leads).join("/"),
    // Both ends count each connection.
    connectionsPerPairOfProcesses: sum(statuses.map(({ connections }) => connections)) / 2 / PAIRS,
  };
}

/** Measures the CPU time and the memory of an idle group, summed over its three nodes. */
async function measureIdle(
  processes: GroupProcesses,
  how: string,
  told: Readonly<Record<string, number | string>>,
): Promise<BenchResult> {
  const { groups } = processes;
  const before = await processes.statuses();
  const begun = performance.now();
  await pause(IDLE_MS);
  const after = await processes.statuses();
  const seconds = (performance.now() - begun) / 1000;
  const microseconds = total(after, "cpuMicroseconds") - total(before, "cpuMicroseconds");
  const row = {
    name: `idle group, for a second, ${how} (CPU of 3 processes)`,
    payload: 0,
    batch: groups,
    crossingsPerOp: null,
    bytesCopiedPerOp: null,
    extra: {
      groups,
      ...told,
      cpuMsPerSecondOfAllGroups: round(microseconds / 1000 / seconds),
      rssKiBPerNode: round((total(after, "rssBytes") - total(after, "emptyRssBytes")) / 1024 / groups / PROCESSES),
      arenaBytesPerNode: total(after, "arenaBytes") / groups / PROCESSES,
      rssMiBPerProcess: round(total(after, "rssBytes") / PROCESSES / (1 << 20)),
      syncsMeanwhile: total(after, "syncs") - total(before, "syncs"),
    },
  };
  return timed(row, groups * seconds, microseconds * 1000);
}

async function measureLoad(processes: GroupProcesses, which: "one" | "all", outstanding: number): Promise<BenchResult> {
  await processes.load(which, outstanding, WARM_UP_MS);
  const before = await processes.statuses();
  const { commits, refused } = await processes.load(which, outstanding, LOAD_MS);
  const after = await processes.statuses();
  const syncs = total(after, "syncs") - total(before, "syncs");
  const microseconds = total(after, "cpuMicroseconds") - total(before, "cpuMicroseconds");
  const row = {
    name: `durable commit, ${which} of ${processes.groups} groups busy`,
    payload: PAYLOAD,
    batch: which === "one" ? outstanding : outstanding * processes.groups,
    crossingsPerOp: null,
    bytesCopiedPerOp: null,
    extra: {
      fdatasyncPerCommitOnOneProcess: round(syncs / PROCESSES / commits),
      cpuMicrosecondsPerCommitOfAllProcesses: round(microseconds / commits),
      refused,
    },
  };
  return timed(row, commits, LOAD_MS * 1e6);
}

function total(statuses: readonly Status[], field: keyof Status): number {
  return sum(statuses.map((status) => status[field]));
}

function sum(values: readonly number[]): number {
  return values.reduce((all, value) => all + value, 0);
}

function round(value: number): number {
  return Math.round(value * 1000) / 1000;
}
