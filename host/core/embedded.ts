/** The copy of the core that is part of the JavaScript. It needs no files: package.json has bundles for browsers take it in place of module.ts. */

import { base64, sha256 } from "#included/core";

/** A compiled core. */
export interface CoreModule {
  /** A `WebAssembly.Module`, whose type only programs with the types of browsers have. */
  readonly module: object;
  /** Hex digest of the file. */
  readonly sha256: string;
  /** Size of the file in bytes. */
  readonly bytes: number;
}

let shipped: CoreModule | undefined;

/**
 * The core that is shipped with this package, compiled once a process.
 * @param module `metalraft/metalraft.wasm` as a `WebAssembly.Module`, for a runtime that compiles none from bytes, such as workerd
 */
export function shippedCore(module?: object): CoreModule {
  if (shipped !== undefined) return shipped;
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  shipped = { module: module ?? compile(bytes), sha256, bytes: bytes.length };
  return shipped;
}

function compile(bytes: Uint8Array<ArrayBuffer>): object {
  try {
    return new WebAssembly.Module(bytes);
  } catch (cause) {
    const hint = 'import wasm from "metalraft/metalraft.wasm", and give the option core: shippedCore(wasm)';
    throw new Error(`this runtime does not compile the core from its bytes: ${hint}`, { cause });
  }
}
