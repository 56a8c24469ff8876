/**
 * Prints how long a board's flash lasts at one write a second, from the erases that a firmware node counts. Needs the image posix-fast.
 *
 *   node host/tools/firmware/firmware-wear.mjs
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { ROOT } from "../process.mjs";

const NODE = join(ROOT, "build/firmware/posix-fast/metalraft-node");
const WRITES = 2048;
/** The log's partition, and the erases that a sector of NOR flash is rated for. */
const SECTORS = 64;
const ENDURANCE = 100_000;
const SECONDS_PER_DAY = 86_400;
/** The loads that are measured. `others` is the number of further keys, with 420 bytes each, that fill the store. */
const LOADS = [
  { name: "a value of 3 bytes, the store nearly empty", bytes: 3, others: 0 },
  { name: "a value of 3 bytes, the store full", bytes: 3, others: 9 },
  { name: "a value of 400 bytes, the store full", bytes: 400, others: 8 },
];

/**
 * Runs one load on a firmware node, and counts the erases of its flash.
 * @param {string} flash
 * @param {{ bytes: number, others: number }} load
 * @returns {Promise<number>} the erases of all writes
 */
async function countErases(flash, { bytes, others }) {
  const flags = [
    "--id",
    "1",
    "--cluster",
    "1",
    "--listen",
    "127.0.0.1:0",
    "--members",
    "1=127.0.0.1:1",
    "--flash",
    flash,
  ];
  const node = spawn(NODE, flags, { stdio: ["pipe", "pipe", "inherit"] });
  await once(node, "spawn");
  const lines = createInterface({ input: node.stdout })[Symbol.asyncIterator]();
  const type = async (/** @type {string} */ line) => {
    node.stdin.write(`${line}\n`);
    const { value = "" } = await lines.next();
    if (!/^(ok|\{)/.test(value)) throw new Error(`the node responded "${value}" to ${line.slice(0, 20)}`);
    return value;
  };
  const erases = async () => JSON.parse(await type("status")).erases;
  try {
    await lines.next();
    for (let key = 0; key < others; key++) await type(`put fill${key} ${"x".repeat(420)}`);
    const before = await erases();
    for (let write = 0; write < WRITES; write++) await type(`put setpoint ${"2".repeat(bytes)}`);
    return (await erases()) - before;
  } finally {
    node.stdin.end();
  }
}

const directory = mkdtempSync(join(tmpdir(), "metalraft-wear-"));
try {
  for (const [at, load] of LOADS.entries()) {
    const erases = await countErases(join(directory, `${at}`), load);
    const days = Math.round((SECTORS * ENDURANCE * WRITES) / erases / SECONDS_PER_DAY);
    process.stdout.write(`${load.name}: ${erases} erases in ${WRITES} writes, ${days} days\n`);
  }
} finally {
  rmSync(directory, { recursive: true, force: true });
}
