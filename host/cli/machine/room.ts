/** How far a machine can grow. A board's pool, the RAM of its engine, is fixed when the board is flashed, and each deployed version must fit it. */

import type { MachineFile } from "../../wasm-machine/file.js";
import { type Engine, largestPool, needsOf } from "./ram.js";

const KIB = 1024;
/** With this pool and the door example, an emulated ESP32-C3 kept about 60 KB of heap. */
const PROJECT_POOL = 110 * KIB;

export interface Pool {
  readonly engine: Engine;
  readonly bytes: number;
  /** The boards that have this pool, for messages. */
  readonly boards: string;
}

/** The automatic pool of an image with this machine. */
export function flashedPool(file: MachineFile, engine: Engine = "hybrid"): Pool {
  const boards = `ESP32 boards flashed with version ${file.version} and default settings`;
  return { engine, bytes: needsOf(file)[engine].pool, boards };
}

/** The pool that `machine project` chooses, in whole KiB. */
export function projectPool(file: MachineFile, engine: Engine = "hybrid"): Pool {
  const roomy = Math.floor(Math.min(PROJECT_POOL, largestPool(file, engine)) / KIB);
  const automatic = Math.ceil(flashedPool(file, engine).bytes / KIB);
  return { engine, bytes: KIB * Math.max(roomy, automatic), boards: "boards set up by machine project" };
}

/** The bytes that a machine leaves free in a pool; negative if it does not fit. */
export function roomOf(file: MachineFile, { bytes, engine }: Pool): number {
  const oldState = file.previous?.stateBytes ?? 0;
  // A board that tries a file with a larger state holds both states (try_file in firmware/wasm/wasm_machine.c).
  return bytes - needsOf(file, 1)[engine].pool - (file.stateBytes > oldState ? oldState : 0);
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
