/** One call of `deploy`: it checks a file, announces it, and follows the members to the switch. A file that one refuses is withdrawn. */

import { expectFunction, expectObject, expectTime, isBytes, kindOf } from "../../base/checks.js";
import { reasonOf } from "../../base/fs-errors.js";
import { isUrl } from "../../base/realms.js";
import { sleep } from "../../base/runtime.js";
import { expectKnownFields } from "../../machine/machine.js";
import { PROCESS_RUNTIME } from "../../member/runtime.js";
import type { RaftNode } from "../../node/raft-node.js";
import type { NodeId } from "../../traits/transport.js";
import type { Notice } from "../../transport/notice.js";
import type { UdpTransport } from "../../transport/udp/udp.js";
import { changedCalls, changedEnums } from "../../wasm-machine/changes.js";
import { MachineFileError } from "../../wasm-machine/layout.js";
import type { WasmProgram } from "../../wasm-machine/program.js";
import { checkStack } from "../../wasm-machine/stack.js";
import { loadMachine, wasmMachine } from "../../wasm-machine/wasm-machine.js";
import type { BoardCalls } from "../board-calls.js";
import { type BoardMachine, nameOf, switchEntry } from "../board-machine.js";
import type { Deployment } from "./deployment.js";
import type { MachineFiles } from "./machine-files.js";
import {
  DeploymentError,
  type DeploymentProgress,
  describeProgress,
  describeUnswitched,
  isRefusal,
  type MemberProgress,
} from "./progress.js";

/**
 * The ms between two rounds of hellos. A member is unreachable after `SILENCE_MS` without a hello. Without progress, a
 * notice comes after `NOTICE_AFTER_MS`, and the wait ends after `PATIENCE_MS`.
 */
const POLL_MS = 200;
const SILENCE_MS = 3000;
const NOTICE_AFTER_MS = 5000;
const PATIENCE_MS = 60_000;
/** For how many rounds of hellos a deployment waits for the others' switch after this member has switched. */
const LAST_ROUNDS = 25;

/** The options of a deployment of a `.wasm` file to a cluster of boards. */
export interface DeployOptions {
  /** Called once before anything is sent, and then at each change. */
  readonly onProgress?: ((progress: DeploymentProgress) => void) | undefined;
  /**
   * How long to wait, in ms. Default: until no member has made progress for a minute. The deployment goes on
   * afterwards.
   */
  readonly timeout?: number | undefined;
  /** Stops the wait for the deployment, as its timeout does. */
  readonly signal?: AbortSignal | undefined;
}

export interface DeployParts {
  readonly node: Pick<RaftNode<unknown>, "members" | "status">;
  readonly machine: BoardMachine;
  readonly calls: Pick<BoardCalls, "catchUp" | "proposeEntry">;
  readonly files: MachineFiles;
  /** This member's state of deployments; undefined if the cluster has no key. */
  readonly deployment: Deployment | undefined;
  readonly transport: Pick<UdpTransport, "greet" | "peerHasMachine">;
  readonly stopReason: () => string | undefined;
  readonly onNotice: (notice: Notice) => void;
}

async function load(file: string | URL | Uint8Array): Promise<WasmProgram> {
  if (typeof file === "string" || isUrl(file)) return (await loadMachine(file)).program;
  if (!isBytes(file)) throw new TypeError(`the file to deploy is ${kindOf(file)}: give its path or its bytes`);
  try {
    return wasmMachine(file).program;
  } catch (cause) {
    throw new MachineFileError(`the file to deploy: ${reasonOf(cause)}`, { cause });
  }
}

export async function deploy(
  parts: DeployParts,
  file: string | URL | Uint8Array,
  options: DeployOptions,
): Promise<DeploymentProgress> {
  expectObject("the options of deploy", options);
  expectKnownFields("the options of deploy", options, ["onProgress", "timeout", "signal"]);
  if (options.onProgress !== undefined) expectFunction("onProgress", options.onProgress);
  if (options.timeout !== undefined) expectTime("timeout", options.timeout);
  const { deployment } = parts;
  if (deployment === undefined) {
    const hint = "give all members the same key (keyFile, --datagram-key), or flash the boards";
    throw new DeploymentError("no-key", `without a key, anyone on the network could deploy code: ${hint}`);
  }
  return new DeployCall(parts, deployment, await load(file), options).run();
}

class DeployCall {
  readonly #startedAt = performance.now();
  #warnings: readonly string[] = [];
  /** The index of the announcement. */
  #index = Number.POSITIVE_INFINITY;
  #last = { text: "", at: this.#startedAt, isNoticed: false };

  constructor(
    private readonly parts: DeployParts,
    private readonly deployment: Deployment,
    private readonly program: WasmProgram,
    private readonly options: DeployOptions,
  ) {}

  async run(): Promise<DeploymentProgress> {
    const { calls, files, machine, onNotice } = this.parts;
    const { file, sha256 } = this.program;
    await calls.catchUp(this.#callOptions());
    if (this.#hasSwitched()) {
      if (this.deployment.latest !== undefined && this.deployment.latest.sha256 !== sha256) await this.#withdraw();
      if (!this.#hasSwitched()) throw this.#replaced();
      return { ...(await this.#finish()), wasRunning: true };
    }
    const problem = this.#checkFile() ?? this.#checkMigration();
    if (problem !== undefined) throw new DeploymentError("refused", `${problem}. The old machine runs on`);
    const ofMachine = [...changedEnums(machine.running.file, file.enums), ...checkStack(file)];
    const ofCalls = changedCalls(machine.running.file.calls, file.calls);
    this.#warnings = [...ofMachine, ...ofCalls];
    for (const message of ofMachine) onNotice({ kind: "machine", message });
    for (const warning of ofCalls)
      onNotice({ kind: "machine", message: `${warning}. C code that calls it has to be built and flashed again` });
    this.#report();
    if (file.bytes !== undefined) await files.keep(this.program, file.bytes);
    this.#index = await calls.proposeEntry(switchEntry(0, sha256), this.#callOptions());
    const base = this.program.previous?.sha256;
    while (machine.running.sha256 === base) await this.#round();
    if (!this.#hasSwitched()) throw this.#replaced();
    return this.#finish();
  }

  #callOptions() {
    const { signal, timeout } = this.options;
    const left = timeout === undefined ? undefined : Math.ceil(this.#startedAt + timeout - performance.now());
    return { signal, timeout: left && Math.max(left, 0) };
  }

  #hasSwitched(): boolean {
    return this.parts.machine.running.sha256 === this.program.sha256;
  }

  #checkFile(): string | undefined {
    const { file, sha256 } = this.parts.machine.running;
    // A machine of that format may take the announcement for a command.
    if (file.format === 1) return "the cluster runs a file of format 1: flash the next one";
    if (this.program.previous?.sha256 === sha256) return undefined;
    return `the file was not built from the running machine, ${sha256.slice(0, 8)}: build it with --previous and that file`;
  }

  #checkMigration(): string | undefined {
    try {
      this.parts.machine.rehearse(0, this.program);
      return undefined;
    } catch (error) {
      return `the migration fails: ${reasonOf(error)}`;
    }
  }

  async #round(): Promise<void> {
    const progress = this.#report();
    const { latest } = this.deployment;
    if (latest !== undefined && latest.index > this.#index && latest.sha256 !== this.program.sha256)
      throw this.#replaced();
    const refusing = progress.members.filter(isRefusal);
    const awaited = progress.members.filter(({ state }) => state !== "ready" && state !== "switched");
    const describe = (members: MemberProgress[]) => describeProgress({ ...progress, members }).join("; ");
    const problem = refusing.length > 0 ? describe(refusing) : awaited.length === 0 && this.#checkMigration();
    if (problem) {
      await this.#withdraw();
      if (this.parts.machine.running.sha256 !== this.program.previous?.sha256) return;
      throw new DeploymentError("refused", `${problem}. The old machine runs on`, progress);
    }
    this.#checkTime(progress, describe(awaited) || "all members have the file, and no leader has made the switch");
    await this.#poll();
  }

  #checkTime(progress: DeploymentProgress, awaited: string): void {
    const { timeout } = this.options;
    const idle = performance.now() - this.#last.at;
    const message = `the deployment stays, and its switch waits: ${awaited}`;
    if (timeout === undefined ? idle >= PATIENCE_MS : performance.now() >= this.#startedAt + timeout)
      throw new DeploymentError("pending", message, progress);
    if (idle < NOTICE_AFTER_MS || this.#last.isNoticed) return;
    this.#last.isNoticed = true;
    this.parts.onNotice({ kind: "machine", message });
  }

  async #poll(): Promise<void> {
    const { signal } = this.options;
    this.deployment.greetMembers();
    await sleep(PROCESS_RUNTIME, POLL_MS);
    if (this.#hasSwitched()) return;
    signal?.throwIfAborted();
    const reason = this.parts.stopReason();
    if (reason !== undefined) throw new DeploymentError("pending", `the deployment stays, but ${reason}`);
  }

  /** Withdraws the deployment, and catches up. Afterwards this member knows whether the switch came first. */
  async #withdraw(): Promise<void> {
    const { calls, machine } = this.parts;
    await calls.proposeEntry(switchEntry(0, machine.running.sha256), {});
    await calls.catchUp({});
  }

  #replaced(): DeploymentError {
    return new DeploymentError("replaced", "another deployment has replaced this one");
  }

  async #finish(): Promise<DeploymentProgress> {
    const { onNotice, stopReason } = this.parts;
    const { signal, timeout = Number.POSITIVE_INFINITY } = this.options;
    let progress = this.#report();
    for (let round = 0; round < LAST_ROUNDS && describeUnswitched(progress).length > 0; round++) {
      if (signal?.aborted || stopReason() !== undefined || performance.now() >= this.#startedAt + timeout) break;
      await this.#poll();
      progress = this.#report();
    }
    for (const message of describeUnswitched(progress)) onNotice({ kind: "machine", message });
    return progress;
  }

  #report(): DeploymentProgress {
    const { file, sha256 } = this.program;
    const bytes = file.bytes?.length ?? 0;
    const members = this.parts.node.members().map(({ id }) => this.#progressOf(id, bytes));
    const progress = { sha256, version: file.version, bytes, warnings: this.#warnings, members };
    const text = JSON.stringify(members);
    if (text === this.#last.text) return progress;
    this.#last = { text, at: performance.now(), isNoticed: false };
    this.options.onProgress?.(progress);
    return progress;
  }

  #progressOf(id: NodeId, bytes: number): MemberProgress {
    const { node, transport } = this.parts;
    const isOwn = id === node.status.id;
    const { at = 0, files } = isOwn ? { files: this.deployment.own } : (this.deployment.peers.get(id) ?? {});
    const whole = { id, receivedBytes: bytes };
    const none = { id, receivedBytes: 0 };
    if (files?.running === this.program.sha256) return { ...whole, state: "switched" };
    if (!isOwn && performance.now() - Math.max(at, this.#startedAt) > SILENCE_MS)
      return { ...none, state: "unreachable" };
    if (!isOwn && at < this.#startedAt) return { ...none, state: "waiting" };
    // A member that shows no files may have been flashed.
    if (!isOwn && transport.peerHasMachine(id, nameOf(this.program)))
      return { ...whole, state: files === undefined && this.#hasSwitched() ? "switched" : "ready" };
    if (files === undefined) return { ...none, state: "needs-flashing" };
    const isCurrent = files.index >= this.#index && files.deployed === this.program.sha256;
    if (!isCurrent || files.state === "idle") return { ...none, state: "waiting" };
    return { id, state: files.state, receivedBytes: files.state === "ready" ? bytes : files.receivedBytes };
  }
}
