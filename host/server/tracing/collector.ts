/** The collector that spans are sent to, over HTTP. */

import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from "node:http";
import { Agent as HttpsAgent, request as httpsRequest } from "node:https";
import { reasonOf } from "../../base/fs-errors.js";

/** Where a collector takes traces, below the address that it is known by. */
const TRACES_PATH = "/v1/traces";
/** The port at which collectors take gRPC. */
const GRPC_PORT = "4317";
/** ms in which a collector has to answer. */
const TIMEOUT_MS = 10_000;
/** Characters of its answer that are read. */
const MAX_ANSWER = 4096;
/** With these it asks for the same again, later. */
const LATER = [429, 502, 503, 504];

export type Delivery =
  /** The collector has taken all but `refused` spans. */
  | { readonly kind: "taken"; readonly refused: number }
  /** It will never take them. */
  | { readonly kind: "refused"; readonly reason: string }
  /** It may take them later. */
  | { readonly kind: "later"; readonly reason: string };

export class Collector {
  readonly #url: URL;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #agent: HttpAgent;

  /** @param headers for collectors that want to know who sends */
  constructor(address: string, headers: Readonly<Record<string, string>>) {
    this.#url = tracesUrl(address);
    this.#headers = headers;
    const Agent = this.#url.protocol === "https:" ? HttpsAgent : HttpAgent;
    this.#agent = new Agent({ keepAlive: true, maxSockets: 1 });
  }

  get url(): string {
    return this.#url.href;
  }

  /** Never rejects. */
  async deliver(body: string): Promise<Delivery> {
    try {
      return await this.#post(body);
    } catch (error) {
      const reason = reasonOf(error);
      const isGrpc = this.#url.port === GRPC_PORT;
      const hint = isGrpc ? `. Port ${GRPC_PORT} is usually for gRPC: give the port for HTTP, usually 4318` : "";
      return { kind: "later", reason: `${reason}${hint}` };
    }
  }

  /** Ends a delivery in progress. */
  close(): void {
    this.#agent.destroy();
  }

  #post(body: string): Promise<Delivery> {
    const send = this.#url.protocol === "https:" ? httpsRequest : httpRequest;
    return new Promise((resolve, reject) => {
      const headers = {
        ...{ "content-type": "application/json", "content-length": Buffer.byteLength(body) },
        ...this.#headers,
      };
      const signal = AbortSignal.timeout(TIMEOUT_MS);
      const request = send(this.#url, { method: "POST", agent: this.#agent, headers, signal });
      request.on("error", (error) =>
        reject(signal.aborted ? new Error(`no answer within ${TIMEOUT_MS / 1000} s`) : error),
      );
      request.on("response", (response) => {
        readAnswer(response).then((text) => resolve(outcomeOf(response.statusCode ?? 0, text)), reject);
      });
      request.end(body);
    });
  }
}

function tracesUrl(address: string): URL {
  const url = new URL(address);
  const path = url.pathname.replace(/\/+$/, "");
  url.pathname = path.endsWith(TRACES_PATH) ? path : `${path}${TRACES_PATH}`;
  return url;
}

async function readAnswer(response: IncomingMessage): Promise<string> {
  let text = "";
  for await (const piece of response.setEncoding("utf8") as AsyncIterable<string>) {
    if (text.length < MAX_ANSWER) text += piece;
  }
  return text.slice(0, MAX_ANSWER);
}

function outcomeOf(status: number, text: string): Delivery {
  if (status >= 200 && status < 300) return { kind: "taken", refused: refusedOf(text) };
  const said = text.trim() === "" ? "" : `: ${text.trim()}`;
  return { kind: LATER.includes(status) ? "later" : "refused", reason: `it answers ${status}${said}` };
}

/** How many spans it has not taken. */
function refusedOf(text: string): number {
  try {
    return Number(JSON.parse(text).partialSuccess?.rejectedSpans) || 0;
  } catch {
    return 0;
  }
}
