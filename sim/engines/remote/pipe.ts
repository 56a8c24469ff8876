/**
 * Talks to a process without waiting for the event loop, through two named pipes that this process reads and writes
 * synchronously. Needs a system with `mkfifo`.
 *
 * Received bytes are in one buffer, aligned to 8, and are not copied.
 */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { removeTree } from "../../../host/base/file-tree.js";
import type { Region } from "../core-under-test.js";
import { region } from "./region.js";

/** The process ended or cannot be started. */
export class RemoteProcessError extends Error {
  override readonly name = "DrivenProcessError";
}

/** A program and its arguments. */
export interface Command {
  readonly program: string;
  readonly args: readonly string[];
}

const INITIAL_BUFFER = 1 << 16;
/** How much of the process's standard error is shown, in bytes. */
const MAX_COMPLAINT = 2000;

/** Both ends of a pipe. It is opened for reading and writing at first, because opening one end alone waits for the
 * other. */
function makePipe(path: string): { readonly read: number; readonly write: number } {
  const made = spawnSync("mkfifo", [path]);
  if (made.status !== 0) throw new RemoteProcessError(`mkfifo cannot make a pipe: ${made.error ?? made.stderr}`);
  const both = openSync(path, "r+");
  const ends = { read: openSync(path, "r"), write: openSync(path, "w") };
  closeSync(both);
  return ends;
}

export class RemotePipe {
  /** The received bytes that are still needed, from `start` to `end`. */
  input: Region = region(INITIAL_BUFFER);
  start = 0;
  end = 0;

  readonly #command: Command;
  readonly #child: ChildProcess;
  readonly #to: number;
  readonly #from: number;
  /** The descriptor from which the process's standard error is read. */
  readonly #complaint: number;
  #open = true;

  constructor(command: Command) {
    this.#command = command;
    const directory = mkdtempSync(join(tmpdir(), "metalraft-driven-"));
    const to = makePipe(join(directory, "to"));
    const from = makePipe(join(directory, "from"));
    this.#complaint = openSync(join(directory, "stderr"), "w+");
    // All is open, and needs no name. So nothing is left when a signal ends this process.
    removeTree(directory);
    this.#to = to.write;
    this.#from = from.read;
    this.#child = spawn(command.program, command.args, { stdio: [to.read, from.write, this.#complaint] });
    // If the program does not exist, the pipe simply ends; that is reported then.
    this.#child.on("error", () => {});
    this.#child.unref();
    for (const file of [to.read, from.write]) closeSync(file);
  }

  /** Writes all of `bytes` to the process, and blocks meanwhile. */
  write(bytes: Uint8Array): void {
    for (let done = 0; done < bytes.length; ) {
      try {
        done += writeSync(this.#to, bytes, done);
      } catch {
        this.#fail();
      }
    }
  }

  /** Waits until `bytes` bytes have arrived. This may move the received bytes: `start` and `input` change. */
  need(bytes: number): void {
    if (this.end - this.start >= bytes) return;
    if (this.start + bytes > this.input.bytes.length) this.#makeRoom(bytes);
    while (this.end - this.start < bytes) {
      const { bytes: buffer } = this.input;
      const length = readSync(this.#from, buffer, this.end, buffer.length - this.end, null);
      if (length === 0) this.#fail();
      this.end += length;
    }
  }

  /** Drops the oldest bytes; a multiple of 8. */
  drop(bytes: number): void {
    this.start += bytes;
    if (this.start !== this.end) return;
    this.start = 0;
    this.end = 0;
  }

  /** Closes the pipes, which ends the process. */
  close(): void {
    if (!this.#open) return;
    this.#open = false;
    for (const file of [this.#to, this.#from, this.#complaint]) closeSync(file);
  }

  #makeRoom(bytes: number): void {
    const { input, start, end } = this;
    const bigger = bytes > input.bytes.length ? region(2 * bytes) : input;
    bigger.bytes.set(input.bytes.subarray(start, end));
    this.input = bigger;
    this.start = 0;
    this.end = end - start;
  }

  #fail(): never {
    const { program, args } = this.#command;
    let complaint = "";
    if (this.#open) {
      const buffer = Buffer.alloc(MAX_COMPLAINT);
      complaint = buffer.toString("utf8", 0, readSync(this.#complaint, buffer, 0, MAX_COMPLAINT, 0)).trim();
    }
    this.close();
    const said = complaint === "" ? "it is not there, or said nothing" : complaint;
    throw new RemoteProcessError(`the core's process ended (${[program, ...args].join(" ")}): ${said}`);
  }
}
