/** A firmware node as a process, for tests: its flash in a file, its console on standard input and output. */

import { type ChildProcessByStdio, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { fileURLToPath } from "node:url";
import { onTestFinished } from "vitest";
import { EmulatedBoard } from "../../../host/cli/boards/emulated-board.js";

export const BOARD = fileURLToPath(new URL("../../../build/firmware/posix-fast/metalraft-node", import.meta.url));

export const boardIsBuilt = existsSync(BOARD);

/** What a board says of itself. */
export interface BoardStatus {
  readonly id: number;
  readonly role: string;
  readonly term: number;
  readonly leader: number;
  readonly commit: number;
  readonly applied: number;
  readonly last: number;
  readonly snapshot: number;
  readonly keys: number;
  readonly digest: string;
  readonly snapshots: number;
  readonly installs: number;
}

export interface BoardOptions {
  readonly id: number;
  readonly cluster: bigint;
  readonly port: number;
  readonly flash: string;
  /** As `--members` takes them; a board without waits to be added. */
  readonly members?: string;
  /** File of the key with which datagrams are encrypted. */
  readonly datagramKey?: string;
  /** Further flags of the process. */
  readonly flags?: readonly string[];
  /** Another build than the one that is shipped. */
  readonly program?: string;
}

/** What tests do with a board, however it runs. */
export interface AnyBoard {
  start(): Promise<void>;
  /** Takes its power away. */
  kill(): Promise<void>;
  ask(line: string): Promise<string>;
  status(): Promise<BoardStatus | undefined>;
}

export class Board implements AnyBoard {
  readonly id: number;
  readonly #options: BoardOptions;
  /** Standard error of all lives. */
  log = "";
  /** Times that it has recovered from its flash. */
  lives = 0;
  #process: ChildProcessByStdio<Writable, Readable, Readable> | undefined;
  #ended: Promise<void> = Promise.resolve();
  #tags = 0;
  readonly #waiting = new Map<string, (response: string) => void>();

  constructor(options: BoardOptions) {
    this.id = options.id;
    this.#options = options;
    onTestFinished(() => this.kill());
  }

  get runs(): boolean {
    return this.#process !== undefined;
  }

  /** Resolves when the node has recovered from its flash. */
  start(): Promise<void> {
    const { cluster, datagramKey, flags = [], flash, id, members, port, program = BOARD } = this.#options;
    const args = ["--id", `${id}`, "--cluster", `${cluster}`, "--listen", `127.0.0.1:${port}`, "--flash", flash];
    if (members !== undefined) args.push("--members", members);
    if (datagramKey !== undefined) args.push("--datagram-key", datagramKey);
    args.push("--election-timeout", "300", ...flags);
    const started = spawn(program, args, { stdio: ["pipe", "pipe", "pipe"] });
    this.#process = started;
    started.stderr.on("data", (text: Buffer) => {
      this.log += text.toString();
    });
    // What was written when it was killed does not arrive.
    started.stdin.on("error", () => undefined);
    this.#ended = new Promise((resolve) => {
      started.once("close", () => {
        if (this.#process === started) this.#process = undefined;
        for (const respond of this.#waiting.values()) respond("gone");
        this.#waiting.clear();
        resolve();
      });
    });
    return new Promise((resolve, reject) => {
      void this.#ended.then(() => reject(new Error(`the board ended: ${this.log}`)));
      createInterface({ input: started.stdout }).on("line", (line) => {
        if (!line.startsWith("{")) return this.#answered(line);
        this.lives += 1;
        resolve();
      });
    });
  }

  /** Ends it without notice. */
  async kill(): Promise<void> {
    this.#process?.kill("SIGKILL");
    await this.#ended;
  }

  /** Writes a console line that is not answered. */
  tell(line: string): void {
    this.#process?.stdin.write(`${line}\n`);
  }

  /** Resolves with the response to a console line, or "gone" if the board ends first. */
  ask(line: string): Promise<string> {
    const process = this.#process;
    if (process === undefined) return Promise.resolve("gone");
    const tag = `#${++this.#tags}`;
    return new Promise((resolve) => {
      this.#waiting.set(tag, resolve);
      process.stdin.write(`${tag} ${line}\n`);
    });
  }

  /** Undefined if it is gone. */
  status(): Promise<BoardStatus | undefined> {
    return statusOf(this);
  }

  #answered(line: string): void {
    const at = line.indexOf(" ");
    const tag = line.slice(0, at);
    this.#waiting.get(tag)?.(line.slice(at + 1));
    this.#waiting.delete(tag);
  }
}

/** A whole emulated board; see EmulatedBoard. */
export class Chip implements AnyBoard {
  readonly #board: EmulatedBoard;

  constructor(options: Omit<BoardOptions, "program" | "flags">) {
    this.#board = new EmulatedBoard(options);
    onTestFinished(() => this.kill());
  }

  start(): Promise<void> {
    return this.#board.start();
  }

  kill(): Promise<void> {
    return this.#board.kill();
  }

  ask(line: string): Promise<string> {
    return this.#board.ask(line);
  }

  status(): Promise<BoardStatus | undefined> {
    return statusOf(this);
  }
}

async function statusOf(board: AnyBoard): Promise<BoardStatus | undefined> {
  const response = await board.ask("status");
  return response.startsWith("{") ? (JSON.parse(response) as BoardStatus) : undefined;
}
