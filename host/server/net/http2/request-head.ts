/** Reads the headers of requests, and finds out whether they are in order (RFC 9113, 8.2 and 8.3). */

import type { IncomingHttpHeaders } from "node:http2";
import { Decoder } from "./hpack/decoder.js";
import type { Field } from "./hpack/field.js";
import { MAX_HEADERS_BYTES } from "./limits.js";
import { ErrorCode } from "./protocol.js";

const COLON = 58;
const PSEUDO = new Set([":method", ":scheme", ":path", ":authority"]);
/** They speak of a connection of HTTP/1.1. */
const FORBIDDEN = new Set(["connection", "proxy-connection", "keep-alive", "transfer-encoding", "upgrade"]);
/** Of these, the first counts, as with `node:http`. Of others, all do. */
const SINGLE = new Set([
  ...["authorization", "content-length", "content-type", "from", "host", "if-modified-since", "if-unmodified-since"],
  ...["max-forwards", "proxy-authorization", "referer", "te", "user-agent"],
]);

/** Blocks that are remembered, and how long they may be: a client sends the same few bytes for all calls of a method. */
const MAX_KNOWN = 8;
const MAX_KNOWN_BYTES = 64;

/** Headers that belong to a stream, or why it has to be reset. */
export type Head = IncomingHttpHeaders | ErrorCode;

interface Known {
  readonly block: Uint8Array;
  readonly head: Head;
}

/** Makes objects that have nothing but what a client has sent. V8 is faster with them than with objects without a prototype. */
function Empty(): void {
  // Its fields follow.
}
Empty.prototype = Object.create(null);
const Headers = Empty as unknown as new () => Record<string, string>;

export class HeadReader {
  readonly #decoder = new Decoder(MAX_HEADERS_BYTES);
  /** What blocks mean as long as the decoder's table does not change. */
  readonly #known: Known[] = [];
  #knownSince = 0;

  /** @throws {ConnectionError} when the block cannot be decoded */
  read(bytes: Buffer, start: number, end: number): Head {
    for (const { block, head } of this.#known) if (isSame(block, bytes, start, end)) return head;
    const fields = this.#decoder.decode(bytes, start, end);
    const head = fields === undefined ? ErrorCode.ENHANCE_YOUR_CALM : headOf(fields);
    this.#remember(head, bytes, start, end);
    return head;
  }

  /** Headers behind a request, which nobody needs. @returns whether they are in order. @throws {ConnectionError} */
  readTrailers(bytes: Buffer, start: number, end: number): boolean {
    const fields = this.#decoder.decode(bytes, start, end);
    this.#forget();
    return fields?.every(({ isValid, name }) => isValid && name.charCodeAt(0) !== COLON) ?? false;
  }

  #remember(head: Head, bytes: Buffer, start: number, end: number): void {
    if (this.#forget() || end - start > MAX_KNOWN_BYTES) return;
    if (this.#known.length === MAX_KNOWN) this.#known.shift();
    this.#known.push({ block: Uint8Array.from(bytes.subarray(start, end)), head });
  }

  /** Forgets the blocks if the last one has changed the table. @returns whether it has */
  #forget(): boolean {
    if (this.#knownSince === this.#decoder.changes) return false;
    this.#knownSince = this.#decoder.changes;
    this.#known.length = 0;
    return true;
  }
}

function isSame(block: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (block.length !== end - start) return false;
  for (let i = 0; i < block.length; i++) if (block[i] !== bytes[start + i]) return false;
  return true;
}

function headOf(fields: readonly Field[]): Head {
  const headers = new Headers();
  let isPseudoOver = false;
  for (const { isValid, name, value } of fields) {
    const before = headers[name];
    if (!isValid) return ErrorCode.PROTOCOL_ERROR;
    if (name.charCodeAt(0) === COLON) {
      if (isPseudoOver || before !== undefined || !PSEUDO.has(name)) return ErrorCode.PROTOCOL_ERROR;
    } else {
      isPseudoOver = true;
      if (FORBIDDEN.has(name) || (name === "te" && value !== "trailers")) return ErrorCode.PROTOCOL_ERROR;
    }
    if (before === undefined) headers[name] = value;
    // Clients may send each cookie by itself (RFC 9113, 8.2.3).
    else if (!SINGLE.has(name)) headers[name] = `${before}${name === "cookie" ? ";" : ","} ${value}`;
  }
  const { ":authority": authority, ":method": method = "", ":path": path = "", ":scheme": scheme = "" } = headers;
  // As HTTP/1.1 calls it.
  if (authority !== undefined) headers["host"] = authority;
  return method === "" || path === "" || scheme === "" ? ErrorCode.PROTOCOL_ERROR : headers;
}
