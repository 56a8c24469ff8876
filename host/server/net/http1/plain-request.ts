/**
 * Recognizes requests about which nothing is unusual: one for a key, that has arrived whole and alone. What is anything else is not
 * judged here, but left to `node:http`, so the rules are stricter than those of HTTP.
 */

import type { IncomingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import type { WholeRequest } from "../http/message.js";
import { hasShortAnswer } from "../http/short-answer.js";

/** The longest head of such a request. */
const MAX_HEAD_BYTES = 4096;
const LINE_END = "\r\n";
const HEAD_END = "\r\n\r\n";
/** Single keys, and the same in etcd's JSON (POST). */
const REQUEST_LINE = /^(GET|PUT|DELETE|POST) (\/v[13]\/kv\/[\w\-.~%!$&'()*+,;=:@/?]*) HTTP\/1\.1$/;
const ETCD_PREFIX = "/v3/";
const FIELD = /^([A-Za-z\d-]+): ?([!-~](?:[ -~]*[!-~])?)$/;
/** Fields that change how the message or the connection goes on, or that `node:http` treats in its own way. */
const UNUSUAL = ["expect", "proxy-connection", "set-cookie", "trailer", "transfer-encoding", "upgrade"];
const NO_BYTES = Buffer.alloc(0);

interface Fields {
  readonly headers: IncomingHttpHeaders;
  /** Of the body, in bytes. */
  readonly length: number;
}

/** Reads the requests of one connection. */
export class PlainRequests {
  /** The header fields of an earlier request: most clients send the same ones again. */
  #text = "";
  #fields: Fields | undefined;

  constructor(private readonly socket: Socket) {}

  /** The request that these bytes are; undefined if they are less, more, or anything unusual. */
  read(bytes: Buffer): WholeRequest | undefined {
    const text = bytes.toString("latin1", 0, MAX_HEAD_BYTES);
    const end = text.indexOf(HEAD_END);
    const lineEnd = text.indexOf(LINE_END);
    if (end <= lineEnd) return undefined;
    const [, method, url] = REQUEST_LINE.exec(text.slice(0, lineEnd)) ?? [];
    if (url === undefined || url.startsWith(ETCD_PREFIX) !== (method === "POST")) return undefined;
    const fields = this.#fieldsIn(text.slice(lineEnd + LINE_END.length, end));
    const start = end + HEAD_END.length;
    if (fields === undefined || start + fields.length !== bytes.length) return undefined;
    const body = fields.length === 0 ? NO_BYTES : bytes.subarray(start);
    if (!hasShortAnswer(url, body)) return undefined;
    return { method, url, headers: fields.headers, socket: this.socket, body };
  }

  #fieldsIn(text: string): Fields | undefined {
    if (text !== this.#text) {
      this.#fields = parseFields(text);
      this.#text = text;
    }
    return this.#fields;
  }
}

/** Undefined if any field is unusual, or there several times. */
function parseFields(text: string): Fields | undefined {
  const headers: IncomingHttpHeaders = {};
  for (const line of text.split(LINE_END)) {
    const [, given, value = ""] = FIELD.exec(line) ?? [];
    const name = given?.toLowerCase();
    if (name === undefined || headers[name] !== undefined || !isUsual(name, value)) return undefined;
    headers[name] = value;
  }
  if (headers.host === undefined) return undefined;
  return { headers, length: Number(headers["content-length"] ?? 0) };
}

function isUsual(name: string, value: string): boolean {
  if (name === "content-length") return /^\d+$/.test(value);
  if (name === "connection") return /^keep-alive$/i.test(value);
  return !UNUSUAL.includes(name);
}
