/** An answer that goes to the socket in one write, with the bytes that `node:http` would send. */

import { STATUS_CODES, validateHeaderValue } from "node:http";
import type { Socket } from "node:net";
import { dateNow } from "../http/date.js";
import type { Payload, WholeResponse } from "../http/message.js";

export interface AnswerOptions {
  /** Seconds for which the connection stays open without requests, as the client is told. */
  readonly keepAlive: number;
  /** Called when the answer has been sent. @param last whether the connection ends with it */
  readonly onSent: (last: boolean) => void;
}

export class WholeAnswer implements WholeResponse {
  headersSent = false;
  #onClose: (() => void)[] | undefined;

  constructor(
    private readonly socket: Socket,
    private readonly options: AnswerOptions,
  ) {}

  get closed(): boolean {
    return this.socket.destroyed || (this.headersSent && this.socket.writableLength === 0);
  }

  get destroyed(): boolean {
    return this.headersSent || !this.socket.writable;
  }

  once(_event: "close", listener: () => void): void {
    this.#onClose ??= [];
    this.#onClose.push(listener);
  }

  send(status: number, headers: readonly string[], { data, encoding }: Payload, last: boolean): void {
    if (this.destroyed) return;
    const head = this.#head(status, headers, last);
    this.headersSent = true;
    const { socket } = this;
    if (typeof data === "string") socket.write(head + data, encoding);
    else {
      socket.cork();
      socket.write(head, "latin1");
      socket.write(data);
      socket.uncork();
    }
    this.options.onSent(last);
    this.close();
  }

  /** It has been sent, or the client has disconnected. */
  close(): void {
    const listeners = this.#onClose;
    this.#onClose = undefined;
    for (const listener of listeners ?? []) listener();
  }

  /** @throws {TypeError} if a header would break out of its line */
  #head(status: number, headers: readonly string[], last: boolean): string {
    let head = `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? "unknown"}\r\n`;
    for (let i = 0; i + 1 < headers.length; i += 2) {
      const name = headers[i] ?? "";
      const value = headers[i + 1] ?? "";
      validateHeaderValue(name, value);
      head += `${name}: ${value}\r\n`;
    }
    head += `Date: ${dateNow()}\r\n`;
    if (!last) head += `Connection: keep-alive\r\nKeep-Alive: timeout=${this.options.keepAlive}\r\n`;
    return `${head}\r\n`;
  }
}
