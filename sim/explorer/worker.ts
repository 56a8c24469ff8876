/** The worker of the page: it loads the core from the file beside it, and serves the page's calls. */

import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import { reasonOf } from "../../host/base/fs-errors.js";
import { Api } from "./api.js";
import type { Call, Reply } from "./rpc.js";

declare const self: DedicatedWorkerGlobalScope;

function reply(message: Reply): void {
  self.postMessage(message);
}

async function load(url: string): Promise<Api> {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`the core cannot be loaded from ${url}: ${response.status} ${response.statusText}`);
  const bytes = new Uint8Array(await response.arrayBuffer());
  const module = await WebAssembly.compile(bytes);
  return new Api({ module, sha256: bytesToHex(sha256(bytes)), bytes: bytes.length });
}

let api: Promise<Api> | undefined;

async function respond({ args, id, method }: Call): Promise<void> {
  try {
    if (api === undefined) throw new Error("no core is loaded");
    const ready = await api;
    const call = ready[method] as (...args: readonly unknown[]) => unknown;
    reply({ id, result: await call.apply(ready, args as unknown[]) });
  } catch (error) {
    reply({ id, error: reasonOf(error) });
  }
}

/** Handles the page's messages. The first one is the address of the core. */
self.onmessage = ({ data }: MessageEvent<Call | string>) => {
  if (typeof data !== "string") {
    void respond(data);
    return;
  }
  api = load(data);
  api.then(
    ({ module: { bytes, sha256: digest } }) => reply({ id: 0, core: { sha256: digest, bytes } }),
    (error: unknown) => reply({ id: 0, error: String(error) }),
  );
};
