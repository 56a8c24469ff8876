/**
 * The data directory of `metalraft boards`: which boards there are, and on which ports of loopback.
 *
 *   boards.json    the cluster's id, and the ports, which are in the boards' logs and so stay; and where the key for
 *                  datagrams is, if there is one
 *   board-N.flash  the flash of board N
 *   machine.wasm   the machine in their image, unless that is the key-value store. They keep deployed ones in their flash
 *   datagram.key   their key, if they began with a machine and were given no key
 *   server/        the storage of the server that shows the boards over HTTP, and server.log
 */

import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import * as v from "#included/valibot";
import { removeTree } from "../../base/file-tree.js";
import { reasonOf } from "../../base/fs-errors.js";
import { deployedFile } from "../../boards/deployment/machine-files.js";
import { replaceFile } from "../../storage/fs/replace-file.js";
import { MAX_PORT } from "../../transport/address.js";
import { KeyFile } from "../../transport/udp/aead/keys.js";
import { readMachineFile } from "../../wasm-machine/file.js";
import { LOOPBACK } from "../cluster/cluster-directory.js";
import { readPlanFile } from "../cluster/plan-file.js";
import { UsageError } from "../process/output.js";
import { findFreePorts, isFree, isUdpFree } from "../process/ports.js";
import { keyPath } from "./emulated-board.js";

const MACHINE_FILE = "machine.wasm";
const KEY_FILE = "datagram.key";
const BOARDS = 3;
const FIRST_HTTP_PORT = 8101;
const FIRST_UDP_PORT = 7401;

const port = v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(MAX_PORT));
const id = v.pipe(v.number(), v.integer(), v.minValue(1));
const planSchema = v.object({
  cluster: v.pipe(v.string(), v.regex(/^0x[0-9a-f]{1,16}$/)),
  boards: v.pipe(v.array(v.object({ id, port })), v.minLength(1)),
  server: v.object({ id, port, http: port }),
  datagramKey: v.optional(v.string()),
});

export type BoardsPlan = v.InferOutput<typeof planSchema>;

export function flashFile(directory: string, board: number): string {
  return join(directory, `board-${board}.flash`);
}

/** The Node member's data directory. */
export function memberDirectory(directory: string): string {
  return join(directory, "server");
}

/** The directory's machine; undefined if its boards run the key-value store. */
export function machineFile(directory: string): string | undefined {
  const file = join(directory, MACHINE_FILE);
  return existsSync(file) ? file : undefined;
}

const planFile = (directory: string): string => join(directory, "boards.json");

export function hasBoards(directory: string): boolean {
  return existsSync(planFile(directory));
}

export async function savePlan(directory: string, plan: BoardsPlan): Promise<void> {
  // The directory's own key moves with it.
  const datagramKey = plan.datagramKey === resolve(directory, KEY_FILE) ? KEY_FILE : plan.datagramKey;
  await replaceFile(planFile(directory), `${JSON.stringify({ ...plan, datagramKey }, undefined, 2)}\n`);
}

/** The members with which a board begins, as its firmware takes them; undefined for one that was switched on later, and waits to be
 * added. Its id is above the server's. */
export function firstMembers({ boards, server }: BoardsPlan, board: number): string | undefined {
  if (board > server.id) return undefined;
  const first = boards.filter(({ id }) => id < server.id);
  return first.map(({ id, port }) => `${id}=${LOOPBACK}:${port}`).join(",");
}

/** The boards' settings from the command line. */
export interface BoardsSettings {
  readonly httpPort?: number;
  /** File of the key with which datagrams are encrypted; the one of last time unless given. */
  readonly datagramKey?: string;
  /** The file of a .wasm machine; the one of last time unless given. */
  readonly machine?: Uint8Array | undefined;
}

/** Finds the boards of a directory, or plans three on ports that are free.
 * @throws {UsageError} when a port that they had is taken, or when there is no key in the file */
export async function settleBoards(
  directory: string,
  { datagramKey, httpPort, machine }: BoardsSettings,
): Promise<BoardsPlan> {
  const found = readPlan(directory);
  await settleMachine(directory, machine, found === undefined);
  const before = found ?? (await newPlan(httpPort));
  if (found !== undefined) await expectPorts(directory, found, httpPort);
  const key = datagramKey ?? (found === undefined && machine !== undefined ? makeKey(directory) : undefined);
  const plan = key === undefined ? before : { ...before, datagramKey: resolve(key) };
  if (plan.datagramKey !== undefined) expectKey(plan.datagramKey, machineFile(directory));
  if (plan !== found) await savePlan(directory, plan);
  return plan;
}

/** Returns the path of the directory's key, which deployments need. Creates the key if there is none. */
function makeKey(directory: string): string {
  const file = join(directory, KEY_FILE);
  if (!existsSync(file)) writeFileSync(file, `${randomBytes(32).toString("hex")}\n`, { mode: 0o600, flush: true });
  return file;
}

async function settleMachine(directory: string, machine: Uint8Array | undefined, isNew: boolean): Promise<void> {
  const file = join(directory, MACHINE_FILE);
  if (isNew && machine === undefined) removeTree(file);
  if (machine === undefined) return;
  if (!isNew && !(existsSync(file) && shareMachine(directory, readFileSync(file), machine))) {
    throw new UsageError(
      `the boards in ${directory} run another machine: give another --data, delete the directory, or build it with --previous`,
    );
  }
  await replaceFile(file, machine);
}

/**
 * Whether two files belong to one machine, so that boards may go from one to the other. The boards know whether they
 * have switched, and check the rest.
 */
function shareMachine(directory: string, one: Uint8Array, other: Uint8Array): boolean {
  const machinesOf = (bytes: Uint8Array) => {
    const { previous, sha256 } = readMachineFile(bytes);
    return [sha256, previous?.sha256 ?? sha256];
  };
  const wasDeployed = (sha256: string) => existsSync(deployedFile(memberDirectory(directory), sha256));
  return machinesOf(other).some((sha256) => machinesOf(one).includes(sha256) || wasDeployed(sha256));
}

/** Throws unless the emulator can open the key's file, and it holds a key. The boards could only report that later. */
function expectKey(file: string, machine: string | undefined): void {
  if (/\s/.test(keyPath(file, machine))) {
    throw new UsageError(`the emulator cannot be told of ${file}, because of the blank: put the key in another place`);
  }
  try {
    new KeyFile(file);
  } catch (error) {
    throw new UsageError(reasonOf(error));
  }
}

async function expectPorts(directory: string, { boards, server }: BoardsPlan, httpPort?: number): Promise<void> {
  if (httpPort !== undefined && httpPort !== server.http) {
    throw new UsageError(
      `the boards in ${directory} were set up with HTTP port ${server.http}: omit --http-port, or use another --data`,
    );
  }
  for (const { port: used } of [...boards, server]) await expectFree(used, await isUdpFree(LOOPBACK, used));
  await expectFree(server.http, await isFree(LOOPBACK, server.http));
}

async function expectFree(used: number, free: boolean): Promise<void> {
  if (free) return;
  throw new UsageError(`port ${used} of ${LOOPBACK} is taken, and the boards have it in their logs: stop what uses it`);
}

async function newPlan(httpPort?: number): Promise<BoardsPlan> {
  if (httpPort !== undefined && !(await isFree(LOOPBACK, httpPort))) {
    throw new UsageError(
      `port ${httpPort} of ${LOOPBACK} is taken: stop what uses it, or choose another with --http-port`,
    );
  }
  const [http = 0] = httpPort === undefined ? await findFreePorts(LOOPBACK, FIRST_HTTP_PORT, 1) : [httpPort];
  const ports = await freeUdpPorts(FIRST_UDP_PORT, BOARDS + 1);
  const addresses = ports.map((free, at) => ({ id: at + 1, port: free }));
  const server = { id: BOARDS + 1, port: ports[BOARDS] ?? 0, http };
  return { cluster: `0x${randomBytes(8).toString("hex")}`, boards: addresses.slice(0, BOARDS), server };
}

/** The first UDP ports from `first` on that are free. */
export async function freeUdpPorts(first: number, count: number): Promise<number[]> {
  const found: number[] = [];
  for (let next = first; next <= MAX_PORT && found.length < count; next++) {
    if (await isUdpFree(LOOPBACK, next)) found.push(next);
  }
  if (found.length === count) return found;
  throw new UsageError(`fewer than ${count} UDP ports from ${first} on are free on ${LOOPBACK}`);
}

function readPlan(directory: string): BoardsPlan | undefined {
  const plan = readPlanFile(planFile(directory), planSchema, "it says which cluster the boards belong to");
  return plan?.datagramKey === undefined ? plan : { ...plan, datagramKey: resolve(directory, plan.datagramKey) };
}
