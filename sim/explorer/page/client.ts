/** The page's client for the worker that runs the world. */

import coreUrl from "../../../build/metalraft.wasm?url";
import type { Call, Method, Remote, Reply } from "../rpc.js";

interface Waiting {
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
}

export interface Core {
  readonly sha256: string;
  readonly bytes: number;
}

export interface Client {
  readonly remote: Remote;
  /** The core that the worker runs. It rejects if the worker could not load one. */
  readonly core: Promise<Core>;
}

/** Starts a worker with the core that lies beside the page, or with another one. */
export function startWorker(core: string = coreUrl): Client {
  const worker = new Worker(new URL("../worker.ts", import.meta.url), { type: "module" });
  const waiting = new Map<number, Waiting>();
  let calls = 0;
  const loaded = new Promise<Core>((resolve, reject) => {
    worker.onerror = ({ message }) => reject(new Error(message || "the worker of this page did not start"));
    worker.onmessage = ({ data }: MessageEvent<Reply>) => {
      if ("core" in data) return resolve(data.core);
      if (data.id === 0) return reject(new Error("error" in data ? data.error : ""));
      const call = waiting.get(data.id);
      waiting.delete(data.id);
      if ("error" in data) call?.reject(new Error(data.error));
      else call?.resolve(data.result);
    };
  });
  worker.postMessage(new URL(core, document.baseURI).href);
  const call = (method: Method, args: readonly unknown[]) =>
    new Promise((resolve, reject) => {
      const id = ++calls;
      waiting.set(id, { resolve, reject });
      worker.postMessage({ id, method, args } satisfies Call);
    });
  const remote = new Proxy({} as Remote, {
    get:
      (_, method) =>
      (...args: readonly unknown[]) =>
        call(method as Method, args),
  });
  return { remote, core: loaded };
}
