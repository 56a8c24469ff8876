/** Requests without a socket, for the simulator and for tests. They use no streams, timers or ticks of Node. */

import { EventEmitter } from "node:events";
import type { TimeSlicer } from "../../../base/time-slicer.js";
import type { BodyReader, HttpResponse, RequestHandler } from "../../../http/message.js";

/** A body arrives in chunks of this size, as it does over a socket. */
const CHUNK_BYTES = 64 << 10;

export interface LocalRequest {
  readonly method: string;
  /** Path and query. */
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly body?: Uint8Array | string | undefined;
  /** The client's address, against which its wrong passwords count. */
  readonly address?: string | undefined;
  /** Aborting it disconnects the client. */
  readonly signal?: AbortSignal | undefined;
  /** Gets each chunk of the response at once, as a watch needs it. */
  readonly onChunk?: ((chunk: Uint8Array) => void) | undefined;
}

export interface LocalResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

/** Sends a request to a handler without a socket. Resolves when the response ends; rejects if either side aborts. */
export function requestInProcess(
  handler: RequestHandler,
  request: LocalRequest,
  slicer: TimeSlicer,
): Promise<LocalResponse> {
  const { address, body = "", method, signal, url } = request;
  const named = Object.entries(request.headers ?? {}).map(([name, value]) => [name.toLowerCase(), value]);
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const response = new CollectedResponse(request, slicer);
    const disconnect = () => response.destroy();
    signal?.addEventListener("abort", disconnect);
    response.once("close", (whole?: LocalResponse) => {
      signal?.removeEventListener("abort", disconnect);
      if (whole === undefined) reject(signal?.reason ?? new Error("the response was broken off"));
      else resolve(whole);
    });
    handler(
      { method, url, headers: Object.fromEntries(named), socket: undefined, address, body: readerOf(body) },
      response,
    );
  });
}

function readerOf(body: Uint8Array | string): BodyReader | undefined {
  if (body.length === 0) return undefined;
  let rest = Buffer.from(body);
  const read = async () => {
    const chunk = rest.subarray(0, CHUNK_BYTES);
    rest = rest.subarray(CHUNK_BYTES);
    return chunk.length === 0 ? undefined : chunk;
  };
  return { read, discard: async () => undefined };
}

class CollectedResponse extends EventEmitter implements HttpResponse {
  closed = false;
  headersSent = false;
  #head: Omit<LocalResponse, "body"> = { status: 200, headers: {} };
  readonly #chunks: Buffer[] = [];

  constructor(
    private readonly request: LocalRequest,
    readonly slicer: TimeSlicer,
  ) {
    super();
  }

  writeHead(status: number, headers: LocalResponse["headers"] = {}): void {
    this.headersSent = true;
    this.#head = { status, headers };
  }

  write(chunk: Uint8Array | string): boolean {
    if (this.closed || this.request.method === "HEAD") return true;
    const bytes = Buffer.from(chunk);
    this.#chunks.push(bytes);
    this.request.onChunk?.(bytes);
    return true;
  }

  async drained(): Promise<void> {
    // Writes never wait.
  }

  retain(): undefined {
    // The client takes each byte at once.
  }

  end(chunk?: Uint8Array | string): void {
    if (chunk !== undefined) this.write(chunk);
    this.#close({ ...this.#head, body: Buffer.concat(this.#chunks) });
  }

  destroy(): void {
    this.#close(undefined);
  }

  #close(whole: LocalResponse | undefined): void {
    if (this.closed) return;
    this.closed = true;
    this.emit("close", whole);
  }
}
