/** How far a machine can grow. A board's pool, the RAM of its engine, is fixed when the board is flashed, and each deployed version must fit it. */

import type { MachineFile } from "../../wasm-machine/file.js";
import { type Engine, largestPool, needsOf } from "./ram.js";

const KIB = 1024;
/** A project's pool, if it includes linear memory. A plain ESP32 has static RAM for about 2 KiB more. */
const PROJECT_POOL = 120 * KIB;
/** A project's pool, if linear memory lies in a separate reserve, which takes its share of the heap. */
const POOL_BESIDE_RESERVE = 110 * KIB;
/** With less room than this in the usual pool, a project gets a reserve. */
const MIN_ROOM = 8 * KIB;
/** WAMR rounds linear memory up to this on ESP-IDF. */
const PAGE = 4 * KIB;

export interface Pool {
  readonly engine: Engine;
  readonly bytes: number;
  /** Bytes of heap that a board takes at its start for linear memory. A machine that needs more uses the pool. */
  readonly reserve: number;
  /** The boards that have this pool, for messages. */
  readonly boards: string;
}

function pagedMemoryOf({ memoryBytes, previous }: MachineFile, spare = 0): number {
  return PAGE * Math.ceil((Math.max(memoryBytes, previous?.memoryBytes ?? 0) + spare) / PAGE);
}

/** The automatic pool of an image with this machine. */
export function flashedPool(file: MachineFile, engine: Engine = "hybrid"): Pool {
  const boards = `ESP32 boards flashed with version ${file.version} and default settings`;
  return { engine, bytes: needsOf(file)[engine].pool, reserve: pagedMemoryOf(file, PAGE / 2), boards };
}

/** The pool that `machine project` chooses, in whole KiB. */
export function projectPool(file: MachineFile, engine: Engine = "hybrid"): Pool {
  const boards = `boards set up by machine project with ${engine}`;
  const { bytes, reserve } = flashedPool(file, engine);
  const usual = { engine, bytes: PROJECT_POOL, reserve: 0, boards };
  if (roomOf(file, usual) >= MIN_ROOM) return usual;
  const roomy = Math.floor(Math.min(POOL_BESIDE_RESERVE, largestPool(file, engine)) / KIB);
  return { engine, bytes: KIB * Math.max(roomy, Math.ceil(bytes / KIB)), reserve, boards };
}

/** The bytes that a machine leaves free in a pool; negative if it does not fit. */
export function roomOf(file: MachineFile, { bytes, engine, reserve }: Pool): number {
  const memory = pagedMemoryOf(file);
  return bytes - needsOf(file, 1)[engine].pool - (memory > reserve ? memory : 0);
}

export function describeRoom(file: MachineFile, ...pools: readonly Pool[]): string {
  const amount = (room: number) => (room < 0 ? "none" : `about ${Math.floor(room / KIB)} KiB`);
  return `room to grow: ${pools.map((pool) => `${amount(roomOf(file, pool))} on ${pool.boards}`).join("; ")}`;
}

/** The pools that boards with this machine in their image may have, smallest first. */
export const likelyPools = (image: MachineFile): [Pool, Pool] => [flashedPool(image), projectPool(image)];

/** @returns a warning if boards with one of these pools would refuse to deploy a file */
export function checkRoom(file: MachineFile, ...pools: readonly Pool[]): string[] {
  const tooSmall = pools.findLast((pool) => roomOf(file, pool) < 0);
  if (tooSmall === undefined) return [];
  const lack = Math.ceil(-roomOf(file, tooSmall) / KIB);
  const others = pools.filter((pool) => roomOf(file, pool) >= 0).map(({ boards }) => ` It does fit ${boards}.`);
  return [
    `${tooSmall.boards} lack about ${lack} KiB of RAM for this file, and are likely to refuse it. ` +
      `Make the machine smaller, or flash them with it.${others.join("")}`,
  ];
}
