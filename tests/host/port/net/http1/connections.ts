/** A client that sends HTTP/1.1 byte by byte. */

import { connect, type Socket } from "node:net";
import { onTestFinished } from "vitest";
import { HOST } from "../../../server/api/v1/http-fixture.js";

const HEAD_END = "\r\n\r\n";

/** Lets all that has been sent on this machine be read. */
export async function delivered(): Promise<void> {
  for (let tick = 0; tick < 3; tick++) await new Promise(setImmediate);
}

/** A client that sends bytes as they are. */
export class Client {
  heard = "";
  readonly closed: Promise<void>;
  readonly #socket: Socket;
  #wake: () => void = () => undefined;

  constructor(port: number) {
    this.#socket = connect({ port, host: HOST, noDelay: true }).on("error", () => undefined);
    this.closed = new Promise((resolve) => this.#socket.once("close", () => resolve()));
    this.#socket.setEncoding("latin1").on("data", (text: string) => {
      this.heard += text;
      this.#wake();
    });
    onTestFinished(() => this.leave());
  }

  /** Resolves when the server has read it. */
  async says(text: string): Promise<void> {
    await new Promise((resolve) => this.#socket.write(text, "latin1", resolve));
    await delivered();
  }

  /** The next response. */
  async respond(): Promise<string> {
    while (!this.heard.includes(HEAD_END)) await this.#more();
    const head = this.heard.indexOf(HEAD_END) + HEAD_END.length;
    const length = /^content-length: (\d+)\r$/im.exec(this.heard.slice(0, head))?.[1] ?? 0;
    const end = head + Number(length);
    while (this.heard.length < end) await this.#more();
    const response = this.heard.slice(0, end);
    this.heard = this.heard.slice(end);
    return response;
  }

  #more(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  /** Whether it reads what comes. */
  set isReading(isReading: boolean) {
    if (isReading) this.#socket.resume();
    else this.#socket.pause();
  }

  leave(): void {
    this.#socket.destroy();
  }
}
