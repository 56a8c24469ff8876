/**
 * `npm run bench -- --peers`: what a commit costs in MetalRaft and in other implementations of Raft. Each runs three nodes in one
 * thread, with storage in memory. The programs of the others are in raft-rs/ and etcd-raft/ here, with their versions pinned, and
 * are built under build/bench/.
 */

import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { median } from "../../../sim/mutants/report.js";
import { BenchError, BUILT, build, expectTools, runBenchmark } from "../programs.js";

const METALRAFT = fileURLToPath(new URL("metalraft.js", import.meta.url));

/** Runs of each row, which alternate, so that a disturbance does not affect only one of them. */
const ROUNDS = 5;
/** Commands proposed before each flush. */
const BATCHES = [1, 64] as const;
/** A batch of many costs this much less per command, so as many more are measured. */
const MORE_IN_BATCHES = 8;

/** Go's collector runs less often than by default, which saves etcd/raft about a quarter of its time. */
const ENVIRONMENT = { ...process.env, GOGC: "800" };

interface Row {
  readonly name: string;
  readonly command: readonly [program: string, ...args: string[]];
  /** Commands to commit in a run: enough for about half a second. */
  readonly commits: number;
}

const RAFT_RS = `${BUILT}/release/raft-rs-commits`;
const ETCD_RAFT = `${BUILT}/etcd-raft-commits`;

const ROWS: readonly Row[] = [
  { name: "MetalRaft", command: [process.execPath, METALRAFT], commits: 64 * 8000 },
  { name: "raft-rs 0.7.0", command: [RAFT_RS, "encoded"], commits: 64 * 1000 },
  { name: "raft-rs 0.7.0, messages not encoded", command: [RAFT_RS, "moved"], commits: 64 * 1000 },
  { name: "etcd/raft 3.6.0", command: [ETCD_RAFT, "encoded"], commits: 64 * 500 },
  { name: "etcd/raft 3.6.0, messages not encoded", command: [ETCD_RAFT, "moved"], commits: 64 * 500 },
];

/**
 * Builds the others' programs, measures all, and returns a table.
 * @throws {BenchError}
 */
function comparePeers(): string {
  expectTools("cargo", "protoc", "go");
  build("peers/raft-rs", "cargo", ["build", "--release", "--locked", "--quiet", "--target-dir", BUILT]);
  build("peers/etcd-raft", "go", ["build", "-o", ETCD_RAFT, "."]);
  return tableOf(measure());
}

/** The median CPU time of a commit in ns, by row and batch. */
function measure(): number[][] {
  const times = ROWS.map(() => BATCHES.map((): number[] => []));
  for (let round = 1; round <= ROUNDS; round++) {
    process.stderr.write(`round ${round} of ${ROUNDS} ...\n`);
    for (const [i, row] of ROWS.entries()) {
      for (const [j, batch] of BATCHES.entries()) times[i]?.[j]?.push(run(row, batch));
    }
  }
  return times.map((row) => row.map(median));
}

function run({ command: [program, ...args], commits, name }: Row, batch: number): number {
  const total = batch === 1 ? commits : commits * MORE_IN_BATCHES;
  const { stderr, stdout } = spawnSync(program, [...args, `${batch}`, `${total}`], {
    encoding: "utf8",
    env: ENVIRONMENT,
  });
  const time = Number.parseFloat(stdout);
  if (Number.isNaN(time)) throw new BenchError(`${name} did not finish: ${stderr}`);
  return time;
}

function tableOf(medians: readonly (readonly number[])[]): string {
  const [first = []] = medians;
  const cell = (time: number, own = time) => `${time.toFixed(0)} ns ${`${(time / own).toFixed(1)}x`.padStart(6)}`;
  const line = (name: string, cells: readonly string[]) =>
    `${name.padEnd(40)}${cells.map((text) => text.padStart(18)).join("")}`;
  return [
    line(
      "CPU time of a commit, 3 nodes",
      BATCHES.map((batch) => `${batch} a flush`),
    ),
    ...ROWS.map(({ name }, i) => line(name, medians[i]?.map((time, j) => cell(time, first[j])) ?? [])),
  ].join("\n");
}

await runBenchmark(comparePeers);
