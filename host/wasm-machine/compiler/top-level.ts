/** Runs the top level of a source at build time. Its memory and its globals afterwards are the machine's initial state. */

import { runInNewContext } from "node:vm";
import { Section } from "../../core/wasm-reader.js";
import { importError, Reader, readSections } from "../binary.js";
import { At, MAX_TOTAL_MEMORY_BYTES, MachineFileError } from "../layout.js";
import { keyOf } from "../schema.js";
import { type Compiled, LIBRARY_PATH } from "./assemblyscript.js";
import { DATA_END_EXPORT } from "./entry.js";

export const START_EXPORT = "start";
/** The time limit for a source's top level, which ends an endless loop. */
const TIMEOUT_MS = 10_000;
/** WAMR wants the end of memory at a multiple of this. */
const ALIGNMENT = 16;

export const alignUp = (bytes: number) => Math.ceil(bytes / ALIGNMENT) * ALIGNMENT;
/** The compiler's name for a variable of firmware/wasm/assembly/runtime.ts. */
export const runtimeGlobal = (name: "heapStart" | "heapBytes" | "slots" | "slotCount") =>
  `${LIBRARY_PATH}runtime/${name}`;

export interface TopLevel {
  readonly memory: Buffer;
  /** The end of the static data and of the objects. */
  readonly end: number;
  /** The values of the globals, by the compiler's names. */
  readonly globals: ReadonlyMap<string, number | bigint>;
  /** The length of each piece of static data, by its address. */
  readonly segments: ReadonlyMap<number, number>;
}

function readSegments(bytes: Uint8Array): Map<number, number> {
  const reader = new Reader(readSections(bytes).find(({ id }) => id === Section.DATA)?.bytes ?? Uint8Array.of(0));
  return new Map(
    reader.vector(() => {
      // | flags | i32.const | address | end | bytes |
      const [, , address] = [reader.byte(), reader.byte(), reader.unsigned(), reader.byte()];
      return [address, reader.sized().length];
    }),
  );
}

function instantiate(bytes: Uint8Array): WebAssembly.Exports {
  const module = new WebAssembly.Module(bytes as Uint8Array<ArrayBuffer>);
  const imports: WebAssembly.Imports = {};
  // The optimizer may still remove an import that nothing calls.
  for (const imported of WebAssembly.Module.imports(module)) {
    const refuse = () => {
      throw importError(imported);
    };
    imports[imported.module] = {
      ...imports[imported.module],
      [imported.name]: imported.kind === "function" ? refuse : refuse(),
    };
  }
  return new WebAssembly.Instance(module, imports).exports;
}

/**
 * Runs a source's top level, and returns the machine's initial state.
 * @param texts the texts of the source's assertions
 * @throws {MachineFileError} if the top level traps or does not end
 */
export function runTopLevel({ globals, module }: Compiled, texts: ReadonlySet<string>): TopLevel {
  const names = globals().map(({ name }) => name);
  for (const name of names) module.addGlobalExport(name, name);
  const bytes = module.emitBinary();
  for (const name of names) module.removeExport(name);

  let memory = Buffer.alloc(At.STATE);
  const run = (): TopLevel => {
    const exports = instantiate(bytes);
    const global = (name: string) => (exports[name] ?? { value: 0 }) as { value: number | bigint };
    const dataEnd = alignUp((exports[DATA_END_EXPORT] as () => number)());
    memory = Buffer.from((exports["memory"] as WebAssembly.Memory).buffer);
    global(runtimeGlobal("heapStart")).value = dataEnd;
    global(runtimeGlobal("heapBytes")).value = MAX_TOTAL_MEMORY_BYTES - dataEnd;
    (exports[START_EXPORT] as (() => void) | undefined)?.();
    const end = dataEnd + memory.readUInt32LE(At.HEAP_USED);
    return {
      memory,
      end,
      globals: new Map(names.map((name) => [name, global(name).value])),
      segments: readSegments(bytes),
    };
  };
  try {
    return runInNewContext("run()", { run }, { timeout: TIMEOUT_MS });
  } catch (error) {
    if (error instanceof MachineFileError) throw error;
    const text = [...texts].find((each) => keyOf(each) === memory.readInt32LE(At.CODE));
    throw new MachineFileError(`its top level fails: ${text ?? (error as Error).message}`, { cause: error });
  }
}
