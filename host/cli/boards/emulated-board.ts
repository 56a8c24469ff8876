/**
 * A node on an emulated board: the firmware under QEMU, its flash in a file, its serial console on the process's standard
 * streams, its UDP port on loopback. Without QEMU, the firmware's POSIX port runs as a process with the same console.
 */

import { type ChildProcessByStdio, spawn } from "node:child_process";
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  ftruncateSync,
  openSync,
  renameSync,
  statSync,
  writeSync,
} from "node:fs";
import { basename, delimiter, dirname, join, resolve } from "node:path";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import * as v from "#included/valibot";
import { firmwareImage, HOW_TO_BUILD } from "../../../sim/engines/engines.js";
import { LOOPBACK } from "../cluster/cluster-directory.js";
import { UsageError } from "../process/output.js";

const EMULATOR = "qemu-system-riscv32";
/** The port and the address that the firmware has in the emulator's network: firmware/ports/qemu-rv32/node/network.h. */
const INNER = "10.0.2.15:7400";
/** The flash bank, its blocks, and what the firmware uses of each: firmware/ports/qemu-rv32/node/nor_flash.h. */
const FLASH = { bytes: 32 << 20, block: 256 << 10, blocks: 64, used: 4096 };
/** The firmware's log lines when the node runs, and when it cannot run any more. */
const STARTED = /^metalraft: started in term /;
const STOPPED = /^metalraft: stopped: (.*)$/;
/** A process reports its start in JSON, and begins its log lines with its program and its id. */
const PROCESS_STARTED = /^\{"started":/;
const PROCESS_PREFIX = /^metalraft-node \d+:/;
/** A response, which begins with the tag of its command. */
const RESPONSE = /^(#\d+) (.*)$/;
/** How many of a board's last log lines are kept, for the error if it ends. */
const KEPT_LINES = 5;
/** ms that a response may take. A board drops lines that its console has no room for. */
const RESPONSE_TIMEOUT_MS = 10_000;

const statusSchema = v.object({ role: v.string(), term: v.number(), leader: v.number() });

export type Interpreter = "fast" | "classic" | "wasm2c" | "hybrid";

export interface EmulatedBoardOptions {
  readonly id: number;
  readonly cluster: bigint;
  /** UDP port on loopback. */
  readonly port: number;
  /** The file that holds the board's flash. It is created if it is missing. */
  readonly flash: string;
  /** ID=host:port of all first members, with commas between them; a board without waits to be added. */
  readonly members?: string;
  /** The engine; WAMR's classic interpreter unless stated: it starts at once, while the fast one translates the core first. */
  readonly interpreter?: Interpreter;
  /** The election timeout in ms. Default: the board's own. */
  readonly electionTimeout?: number;
  /** File of the key with which datagrams are encrypted; without one they are not. Its {@link keyPath} has no blanks. */
  readonly datagramKey?: string;
  /** File of a .wasm machine, in place of the key-value store. Its name has no blanks. */
  readonly machine?: string;
  /** Lays the memory out as on an ESP32 with a pool of this size. Otherwise the pool holds any machine. */
  readonly poolBytes?: number;
  /** Runs the POSIX port with WAMR's fast interpreter, and no emulator. Its flash file has another layout. */
  readonly asProcess?: boolean;
  /** Receives the board's log lines. */
  readonly onLog?: (line: string) => void;
}

/**
 * Why no board can be emulated here, and what to do about it.
 * @returns undefined if one can
 */
export function whyNoBoards(interpreter: Interpreter = "classic"): string | undefined {
  if (findImage(interpreter) === undefined) return notBuilt(`qemu-rv32-${interpreter}`);
  const hint = isOnPath("apt-get") ? "`apt-get install qemu-system-misc` installs it" : "install QEMU";
  return isOnPath(EMULATOR) ? undefined : `${EMULATOR} is missing: ${hint}`;
}

/**
 * Whether boards run as processes. Boards that have a flash stay what they were, and new ones are emulated if possible.
 * @param flash the flash file of one of them
 * @throws {UsageError} if they cannot run
 */
export function runsAsProcess(flash: string): boolean {
  const size = existsSync(flash) ? statSync(flash).size : undefined;
  const problem = whyNoBoards();
  if (size === FLASH.bytes && problem !== undefined) throw new UsageError(problem);
  if (size === FLASH.bytes || (size === undefined && problem === undefined)) return false;
  if (findProgram() !== undefined) return true;
  throw new UsageError(notBuilt(size === undefined ? "boards" : "posix-fast"));
}

const notBuilt = (image: string) =>
  `the boards' firmware is not built, or with another core: run \`${HOW_TO_BUILD} ${image}\` in a clone of MetalRaft`;

const findProgram = () => firmwareImage({ directory: "posix-fast", image: "metalraft-node" });

function findImage(interpreter: Interpreter = "classic"): string | undefined {
  return firmwareImage({ directory: `qemu-rv32-${interpreter}`, image: "metalraft-node.elf" });
}

function isOnPath(program: string): boolean {
  const directories = (process.env["PATH"] ?? "").split(delimiter);
  return directories.some((directory) => {
    try {
      accessSync(join(directory, program), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/** Makes an erased flash, unless the file is there. */
function makeFlash(file: string): void {
  if (existsSync(file)) return;
  const unfinished = `${file}.new`;
  const opened = openSync(unfinished, "w");
  try {
    const erased = Buffer.alloc(FLASH.used, 0xff);
    for (let block = 0; block < FLASH.blocks; block++) writeSync(opened, erased, 0, FLASH.used, block * FLASH.block);
    ftruncateSync(opened, FLASH.bytes);
  } finally {
    closeSync(opened);
  }
  renameSync(unfinished, file);
}

/** A value within one of the emulator's options, where a comma begins the next one. */
function quote(value: string): string {
  return value.replaceAll(",", ",,");
}

/** The path by which a board opens its key. An emulator runs in the directory of its machine. */
export function keyPath(key: string, machine: string | undefined): string {
  return machine !== undefined && resolve(dirname(key)) === resolve(dirname(machine)) ? basename(key) : resolve(key);
}

/** The flags that the firmware takes, in the emulator and as a process. */
function firmwareFlags(options: EmulatedBoardOptions): string[] {
  const { cluster, datagramKey, electionTimeout, id, members, port } = options;
  const settings = ["--id", `${id}`, "--cluster", `${cluster}`, "--listen", `${LOOPBACK}:${port}`];
  if (members !== undefined) settings.push("--members", members);
  if (electionTimeout !== undefined) settings.push("--election-timeout", `${electionTimeout}`);
  if (options.machine !== undefined) settings.push("--machine", basename(options.machine));
  if (options.poolBytes !== undefined) settings.push(`--pool=${options.poolBytes}`);
  if (datagramKey !== undefined) settings.push("--datagram-key", keyPath(datagramKey, options.machine));
  return settings;
}

/** The command that runs a board. For an emulated one, this also makes its flash. */
function commandOf(options: EmulatedBoardOptions): string[] {
  const { asProcess, flash, interpreter, port } = options;
  if (asProcess) {
    const program = findProgram();
    if (program === undefined) throw new UsageError(notBuilt("posix-fast"));
    return [program, ...firmwareFlags(options), "--flash", resolve(flash)];
  }
  const problem = whyNoBoards(interpreter);
  if (problem !== undefined) throw new UsageError(problem);
  makeFlash(flash);
  const settings = ["metalraft", ...firmwareFlags(options)];
  const semihosting = ["enable=on", "target=native", ...settings.map((word) => `arg=${quote(word)}`)].join();
  return [
    EMULATOR,
    ...["-M", "virt", "-m", "16M", "-cpu", "lowrisc-ibex", "-bios", "none", "-display", "none", "-monitor", "none"],
    ...["-device", `loader,file=${quote(findImage(interpreter) ?? "")}`, "-semihosting-config", semihosting],
    ...["-drive", `if=pflash,unit=1,format=raw,file=${quote(resolve(flash))}`],
    ...["-netdev", `user,id=net,ipv6=off,hostfwd=udp:${LOOPBACK}:${port}-${INNER}`],
    ...["-global", "virtio-mmio.force-legacy=false", "-device", "virtio-net-device,netdev=net,bus=virtio-mmio-bus.0"],
    ...["-chardev", "stdio,id=console,signal=off", "-serial", "chardev:console"],
  ];
}

export class EmulatedBoard {
  readonly id: number;
  readonly port: number;
  readonly #options: EmulatedBoardOptions;
  #process: ChildProcessByStdio<Writable, Readable, Readable> | undefined;
  #ended: Promise<void> = Promise.resolve();
  #tags = 0;
  readonly #waiting = new Map<string, (response: string) => void>();
  /** The board's and the emulator's latest log lines. */
  readonly #lastLines: string[] = [];

  constructor(options: EmulatedBoardOptions) {
    this.id = options.id;
    this.port = options.port;
    this.#options = options;
  }

  get runs(): boolean {
    return this.#process !== undefined;
  }

  /** Resolves when the board is switched off, or its emulator has ended. */
  get ended(): Promise<void> {
    return this.#ended;
  }

  /**
   * Switches the board on. Resolves when its node has recovered from its flash.
   * @throws {UsageError} with its log, if it ended before
   */
  start(): Promise<void> {
    // Where that can be had, the board ends with this process however that ends.
    const bound = isOnPath("setpriv") ? ["setpriv", "--pdeathsig", "KILL"] : [];
    const [program = "", ...args] = [...bound, ...commandOf(this.#options)];
    // The firmware splits its command line at blanks, which the machine's directory may have.
    const cwd = this.#options.machine === undefined ? undefined : dirname(this.#options.machine);
    // A group of its own: Ctrl-C is for who has started it.
    const started = spawn(program, args, { stdio: ["pipe", "pipe", "pipe"], detached: true, cwd });
    this.#process = started;
    // Input after its end is ignored.
    started.stdin.on("error", () => undefined);
    this.#ended = new Promise((resolve) => {
      const ended = () => {
        if (this.#process === started) this.#process = undefined;
        for (const respond of this.#waiting.values()) respond("gone");
        this.#waiting.clear();
        resolve();
      };
      started.once("error", ended);
      started.once("close", ended);
    });
    createInterface({ input: started.stderr }).on("line", (line) =>
      this.#log(line.replace(PROCESS_PREFIX, "metalraft:")),
    );
    return new Promise((resolve, reject) => {
      void this.#ended.then(() => reject(new UsageError(`board ${this.id} has ended:\n${this.#lastLines.join("\n")}`)));
      createInterface({ input: started.stdout }).on("line", (line) => {
        if (PROCESS_STARTED.test(line)) return resolve();
        const [, tag = "", response = ""] = RESPONSE.exec(line) ?? [];
        this.#waiting.get(tag)?.(response);
        if (!this.#waiting.delete(tag)) this.#log(line);
        if (STARTED.test(line)) resolve();
        const why = STOPPED.exec(line)?.[1];
        if (why !== undefined) reject(new UsageError(`board ${this.id} does not run: ${why}`));
      });
    });
  }

  /** Cuts the board's power. Its flash stays. */
  async kill(): Promise<void> {
    this.#process?.kill("SIGKILL");
    await this.#ended;
  }

  /**
   * Types a line on its console. Resolves with the response; with "gone" if the board ends first, or does not respond.
   */
  ask(line: string): Promise<string> {
    const board = this.#process;
    if (board === undefined) return Promise.resolve("gone");
    const tag = `#${++this.#tags}`;
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#waiting.delete(tag);
        resolve("gone");
      }, RESPONSE_TIMEOUT_MS);
      this.#waiting.set(tag, (response) => {
        clearTimeout(timer);
        resolve(response);
      });
      board.stdin.write(`${tag} ${line}\n`);
    });
  }

  /** The board's response to the console's command `status`; undefined if it does not respond. */
  async status(): Promise<v.InferOutput<typeof statusSchema> | undefined> {
    const response = await this.ask("status");
    return response.startsWith("{") ? v.parse(statusSchema, JSON.parse(response)) : undefined;
  }

  #log(line: string): void {
    this.#lastLines.push(line);
    if (this.#lastLines.length > KEPT_LINES) this.#lastLines.shift();
    this.#options.onLog?.(line);
  }
}
