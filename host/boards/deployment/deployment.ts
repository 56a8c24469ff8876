/**
 * A Node member gets the file that it needs next, and makes it the next machine. MachineDuties does the switch.
 * firmware/node/machine/needs.c has the same rules: a later version that a peer runs comes first, and then the latest deployment.
 *
 *              +--> idle
 *   a need ----+--------------+--> ready
 *              +--> fetching -+--> invalid, flash-failed
 */

import { reasonOf } from "../../base/fs-errors.js";
import type { NodeId } from "../../traits/transport.js";
import type { Notice } from "../../transport/notice.js";
import type { HelloFiles, PeerStanding } from "../../transport/udp/udp-options.js";
import { readMachineFile } from "../../wasm-machine/file.js";
import { WasmProgram } from "../../wasm-machine/program.js";
import type { BoardMachine } from "../board-machine.js";
import { FileTransfer, type FileTransferOptions } from "./file-transfer.js";
import { decodeFiles, encodeFiles, isProceeding, lineageOf, type MemberFiles, type NeedState } from "./files-format.js";
import type { DeploymentRecord, MachineFiles } from "./machine-files.js";

/** The most peers whose reports are kept, which is far more than a cluster of boards has. */
const MAX_PEERS = 64;
const NONE_AHEAD = { version: 0, sha256: "", peer: 0, isTentative: false };

export interface DeploymentOptions extends Pick<FileTransferOptions, "cluster" | "id" | "send"> {
  readonly machine: Pick<BoardMachine, "next" | "prepare" | "running">;
  readonly files: MachineFiles;
  /** The ids of the configuration in force. */
  readonly members: () => readonly NodeId[];
  /** Asks a peer for its hello, and shows it this member's. */
  readonly greet: (peer: NodeId) => void;
  /** Is called when the next machine may have changed. */
  readonly onChange: () => void;
  readonly onNotice: (notice: Notice) => void;
}

/** A peer's latest hello, and its time by `performance.now()`. */
export interface PeerReport {
  readonly files: MemberFiles | undefined;
  readonly at: number;
}

export class Deployment implements HelloFiles {
  readonly transfer: FileTransfer;
  readonly peers = new Map<NodeId, PeerReport>();
  readonly #options: DeploymentOptions;
  #record: DeploymentRecord | undefined;
  /** The highest version that a peer runs. It is tentative if this member had no final identity when it heard of it. */
  #ahead = NONE_AHEAD;
  #state: NeedState = "idle";
  /** Identifies the file that this member needs next, to which its present state refers. */
  #need = "";
  #isStopped = false;

  constructor(options: DeploymentOptions) {
    const { files, id, members } = options;
    this.#options = options;
    this.#record = files.readRecord();
    this.transfer = new FileTransfer({
      ...options,
      peers: () => [...new Set([...members(), ...this.peers.keys()])].filter((peer) => peer !== id),
      bytesOf: (identity) => this.#find(identity)?.file.bytes,
    });
  }

  /** The latest deployment since the last switch. */
  get latest(): DeploymentRecord | undefined {
    return this.#record?.base === this.#options.machine.running.sha256 ? this.#record : undefined;
  }

  get own(): MemberFiles {
    const { file, sha256: running } = this.#options.machine.running;
    const { index = 0, sha256: deployed = "" } = this.latest ?? {};
    const { receivedBytes } = this.transfer;
    return {
      lineage: lineageOf(file),
      version: file.version,
      running,
      index,
      deployed,
      receivedBytes,
      state: this.#state,
    };
  }

  show(): Uint8Array {
    this.update();
    return encodeFiles(this.own);
  }

  receive(peer: NodeId, payload: Uint8Array, standing: PeerStanding): boolean {
    const files = decodeFiles(payload);
    const [oldest = 0] = this.peers.keys();
    if (!this.peers.delete(peer) && this.peers.size === MAX_PEERS) this.peers.delete(oldest);
    this.peers.set(peer, { files, at: performance.now() });
    const own = this.own;
    if (files?.lineage !== own.lineage || standing === "foreign") return false;
    if (files.version < own.version) return isProceeding(files.state);
    if (standing === "unfounded") return false;
    if (files.running === own.running && standing === "same-cluster") this.learn(files.index, files.deployed);
    // That peer may have been of another cluster. If not, its next hello brings the version back.
    if (this.#ahead.isTentative && standing === "same-cluster") this.#ahead = NONE_AHEAD;
    if (files.version > this.#ahead.version)
      this.#ahead = { version: files.version, sha256: files.running, peer, isTentative: standing === "founded" };
    this.update();
    return files.version > own.version && isProceeding(this.#state);
  }

  /** Notes a committed deployment, unless it names the previous machine: the switch has overtaken that withdrawal. */
  learn(index: number, sha256: string): void {
    const { files, machine, onNotice } = this.#options;
    if (index <= (this.#record?.index ?? 0) || !Number.isSafeInteger(index) || this.#isStopped) return;
    if (sha256 === machine.running.previous?.sha256) return;
    this.#record = { index, sha256, base: machine.running.sha256 };
    files.writeRecord(this.#record).catch((error) => onNotice({ kind: "machine", message: reasonOf(error) }));
    this.update();
  }

  /**
   * Works out which file this member needs next, and gets it if that has changed. Call it after each change of the
   * machine.
   */
  update(): void {
    const { machine } = this.#options;
    const sha256 = this.#neededFile();
    const need = `${machine.running.sha256} ${sha256} ${this.#isBehind() || this.latest?.index}`;
    if (need === this.#need || this.#isStopped) return;
    this.#need = need;
    this.transfer.cancel();
    machine.prepare(undefined);
    this.#state = sha256 === undefined ? "idle" : "fetching";
    if (sha256 === undefined) return;
    const program = this.#find(sha256);
    if (program !== undefined) this.#offer(program);
    else this.transfer.fetch(sha256, this.#ahead.peer, (bytes) => void this.#store(bytes, need));
  }

  /** Asks all members for their hellos. */
  greetMembers(): void {
    const { greet, id, members } = this.#options;
    if (!this.#isStopped) for (const member of members()) if (member !== id) greet(member);
  }

  stop(): void {
    this.#isStopped = true;
    this.transfer.cancel();
  }

  #isBehind(): boolean {
    return this.#ahead.version > this.#options.machine.running.file.version;
  }

  #neededFile(): string | undefined {
    if (this.#isBehind()) return this.#ahead.sha256;
    const sha256 = this.latest?.sha256;
    return sha256 === this.#options.machine.running.sha256 ? undefined : sha256;
  }

  /** The stored machine with this identity. An unreadable file counts as missing, and so is fetched again. */
  #find(identity: string): WasmProgram | undefined {
    try {
      return this.#options.files.find(identity);
    } catch {
      return undefined;
    }
  }

  async #store(bytes: Uint8Array, need: string): Promise<void> {
    let program: WasmProgram | undefined;
    try {
      program = new WasmProgram(readMachineFile(bytes));
      await this.#options.files.keep(program, bytes);
      if (need === this.#need) this.#offer(program);
    } catch (error) {
      if (need === this.#need) this.#conclude(program === undefined ? "invalid" : "flash-failed", reasonOf(error));
    }
  }

  #offer(program: WasmProgram): void {
    const { machine } = this.#options;
    if (this.#isBehind() || program.previous?.sha256 === machine.running.sha256) {
      machine.prepare(program);
      this.#conclude("ready");
    } else this.#conclude("invalid", "it was not built from the running one");
  }

  #conclude(state: NeedState, refusal?: string): void {
    const { onChange, onNotice } = this.#options;
    this.#state = state;
    // Not at once: the node may be in the middle of a step.
    queueMicrotask(() => {
      if (refusal !== undefined) onNotice({ kind: "machine", message: `the next machine is refused: ${refusal}` });
      this.greetMembers();
      onChange();
    });
  }
}
