/**
 * The deployed files of a Node member. They stay for good, so the member can replay any switch that it has agreed to.
 *
 *   machines/SHA256.wasm     a file, under its identity
 *   machines/deployment.json the latest deployment
 */

import { join } from "node:path";
import * as v from "#included/valibot";
import { CheckedFileSystem } from "../../storage/fs/checked-file-system.js";
import { NodeFileSystem } from "../../storage/fs/node-file-system.js";
import { replaceFileWith } from "../../storage/fs/replace-file.js";
import { readIfThere, readTextIfThere } from "../../storage/fs/small-file.js";
import { identityOf, readMachineFile } from "../../wasm-machine/file.js";
import { WasmProgram } from "../../wasm-machine/program.js";

const RECORD_FILE = "deployment.json";

const sha256 = v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/));
const recordSchema = v.object({ index: v.pipe(v.number(), v.safeInteger()), sha256, base: sha256 });

/** A committed deployment. `base` is the machine that ran at its index; it lapses when that one no longer runs. */
export type DeploymentRecord = v.InferOutput<typeof recordSchema>;

/** The path of a deployed file in a member's data directory. */
export const deployedFile = (data: string, identity: string) => join(data, "machines", `${identity}.wasm`);

export class MachineFiles {
  readonly #directory: string;
  readonly #programs = new Map<string, WasmProgram>();
  #writes: Promise<unknown> = Promise.resolve();

  /** @param given the machine with which the member is started, as a board has one in its image */
  constructor(
    private readonly data: string,
    private readonly given: WasmProgram,
  ) {
    this.#directory = join(data, "machines");
    this.#programs.set(given.sha256, given);
  }

  /** A version of the given machine; undefined if it is not held, or its file is damaged. */
  find(identity: string): WasmProgram | undefined {
    return this.#programs.get(identity) ?? this.#read(identity);
  }

  /** Makes a file durable, and only then lets {@link find} return it. */
  async keep(program: WasmProgram, bytes: Uint8Array): Promise<void> {
    await this.#write(deployedFile(this.data, program.sha256), bytes);
    if (!this.#programs.has(program.sha256)) this.#programs.set(program.sha256, program);
  }

  /** Reads the record of the latest deployment. A damaged record counts as none, because the peers have it too. */
  readRecord(): DeploymentRecord | undefined {
    const text = readTextIfThere(join(this.#directory, RECORD_FILE)) ?? "";
    const { output, success } = v.safeParse(v.pipe(v.string(), v.parseJson(), recordSchema), text);
    return success ? output : undefined;
  }

  writeRecord(record: DeploymentRecord): Promise<void> {
    return this.#write(join(this.#directory, RECORD_FILE), Buffer.from(`${JSON.stringify(record)}\n`));
  }

  /** Resolves when no write is in flight. */
  async idle(): Promise<void> {
    await this.#writes;
  }

  #read(identity: string): WasmProgram | undefined {
    const bytes = readIfThere(deployedFile(this.data, identity));
    if (bytes === undefined || identityOf(bytes) !== identity) return undefined;
    const program = new WasmProgram(readMachineFile(bytes));
    const originOf = ({ file }: WasmProgram) => file.origin ?? file.sha256;
    if (originOf(program) !== originOf(this.given)) return undefined;
    this.#programs.set(identity, program);
    return program;
  }

  #write(file: string, bytes: Uint8Array): Promise<void> {
    const fileSystem = new CheckedFileSystem(new NodeFileSystem());
    const written = this.#writes.then(async () => {
      await fileSystem.makeFolder(this.#directory);
      await replaceFileWith(fileSystem, file, (opened) => opened.write(bytes, 0));
    });
    this.#writes = written.catch(() => undefined);
    return written;
  }
}
