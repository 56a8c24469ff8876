/**
 * The files of a member, as its hello shows them in a cluster with a key. firmware/node/machine/needs.c is the same on boards.
 *
 *   | u32 lineage | u32 version | running SHA-256 | u64 index | deployed SHA-256 | u32 bytes received | u8 state |
 */

import type { MachineFile } from "../../wasm-machine/file.js";

const At = { VERSION: 4, RUNNING: 8, INDEX: 40, DEPLOYED: 48, RECEIVED: 80, STATE: 84, END: 85 } as const;

/** A member's progress with the file that it needs next, in the order of mr_deploy_state. */
const STATES = [
  "idle",
  "waiting",
  "fetching",
  "ready",
  "needs-flashing",
  "too-large",
  "no-room",
  "invalid",
  "flash-failed",
] as const;
export type NeedState = (typeof STATES)[number];

export interface MemberFiles {
  readonly lineage: number;
  /** The version and the SHA-256 of the running machine. */
  readonly version: number;
  readonly running: string;
  /** The latest deployment since the last switch. The index is 0 if the member knows none. */
  readonly index: number;
  readonly deployed: string;
  readonly receivedBytes: number;
  readonly state: NeedState;
}

/** The number that all versions of a machine share. */
export const lineageOf = ({ origin, sha256 }: MachineFile) => Number.parseInt((origin ?? sha256).slice(0, 8), 16);

/** Whether a member in this state gets the file that it needs, or has it. */
export const isProceeding = (state: NeedState) => STATES.indexOf(state) <= STATES.indexOf("ready");

export function encodeFiles(files: MemberFiles): Uint8Array {
  const bytes = Buffer.alloc(At.END);
  bytes.writeUInt32LE(files.lineage);
  bytes.writeUInt32LE(files.version, At.VERSION);
  bytes.write(files.running, At.RUNNING, "hex");
  bytes.writeBigUInt64LE(BigInt(files.index), At.INDEX);
  bytes.write(files.deployed, At.DEPLOYED, "hex");
  bytes.writeUInt32LE(files.receivedBytes, At.RECEIVED);
  bytes.writeUInt8(STATES.indexOf(files.state), At.STATE);
  return bytes;
}

/** @returns undefined for the hello of a member that takes no deployments */
export function decodeFiles(payload: Uint8Array): MemberFiles | undefined {
  if (payload.length < At.END) return undefined;
  const bytes = Buffer.from(payload);
  return {
    lineage: bytes.readUInt32LE(),
    version: bytes.readUInt32LE(At.VERSION),
    running: bytes.toString("hex", At.RUNNING, At.INDEX),
    index: Number(bytes.readBigUInt64LE(At.INDEX)),
    deployed: bytes.toString("hex", At.DEPLOYED, At.RECEIVED),
    receivedBytes: bytes.readUInt32LE(At.RECEIVED),
    state: STATES[bytes.readUInt8(At.STATE)] ?? "waiting",
  };
}
