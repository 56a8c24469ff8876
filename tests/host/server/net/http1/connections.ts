/** Two listeners that answer alike: one may take the short way, the other has only `node:http`. */

import { connect, type Socket } from "node:net";
import { onTestFinished } from "vitest";
import { HttpError } from "../../../../../host/server/net/http/http-error.js";
import type { AnyRequest, AnyResponse } from "../../../../../host/server/net/http/message.js";
import { BodyBudget } from "../../../../../host/server/net/http/request-body.js";
import { RequestContext } from "../../../../../host/server/net/http/request-context.js";
import { jsonAnswer, refusalAnswer, sendAnswer } from "../../../../../host/server/net/http/response.js";
import { ClientListener, type ClientListenerOptions } from "../../../../../host/server/net/listener.js";
import { HOST } from "../../api/v1/http-fixture.js";

const MAX_BODY_BYTES = 1000;
const HEAD_END = "\r\n\r\n";

export interface Served {
  readonly port: number;
  readonly listener: ClientListener;
  /** How many requests took the short way. */
  whole: number;
  /** Exchanges, the newest last. */
  readonly exchanges: RequestContext[];
  /** Whether each answer is the last one on its connection. */
  isClosing: boolean;
}

/**
 * Answers with what a route would see of the request.
 * @param answering awaited before each answer
 */
export async function startListener(
  hasShortWay: boolean,
  answering: () => Promise<unknown> | undefined = () => undefined,
  options: Partial<ClientListenerOptions> = {},
): Promise<Served> {
  const budget = new BodyBudget();
  const exchanges: RequestContext[] = [];
  const serve = async (request: AnyRequest, response: AnyResponse) => {
    const exchange = new RequestContext(request, response, { budget, timeout: 20_000 });
    exchanges.push(exchange);
    const answer = await echo(exchange).catch((error: unknown) => {
      if (error instanceof HttpError) return refusalAnswer(error);
      throw error;
    });
    const waits = answering();
    if (waits !== undefined) await waits;
    exchange.end();
    await sendAnswer(request, response, answer, served.isClosing, exchange.hasUnreadBody);
  };
  const fail = (error: unknown) => {
    throw error;
  };
  const listener = new ClientListener({
    onRequest: (request, response) => void serve(request, response).catch(fail),
    onError: fail,
    ...options,
    ...(hasShortWay && {
      onWholeRequest: (request, response) => {
        served.whole += 1;
        serve(request, response).catch(fail);
      },
    }),
  });
  await listener.listen({ host: HOST, port: 0 });
  const served: Served = { port: listener.port, listener, whole: 0, exchanges, isClosing: false };
  onTestFinished(() => listener.close(0));
  return served;
}

async function echo(exchange: RequestContext) {
  const { method, request, url } = exchange;
  const body = await exchange.readBody({ what: "the body", maxBytes: MAX_BODY_BYTES });
  return jsonAnswer(200, { method, url, headers: request.headers, body: body.toString("latin1") });
}

/** Lets all that has been sent on this machine be read. */
export async function delivered(): Promise<void> {
  for (let turn = 0; turn < 3; turn++) await new Promise(setImmediate);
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

  /** The next answer. */
  async answer(): Promise<string> {
    while (!this.heard.includes(HEAD_END)) await this.#more();
    const head = this.heard.indexOf(HEAD_END) + HEAD_END.length;
    const length = /^content-length: (\d+)\r$/im.exec(this.heard.slice(0, head))?.[1] ?? 0;
    const end = head + Number(length);
    while (this.heard.length < end) await this.#more();
    const answer = this.heard.slice(0, end);
    this.heard = this.heard.slice(end);
    return undated(answer);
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

export function undated(answers: string): string {
  return answers.replaceAll(/^Date: \w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT\r$/gm, "Date: now\r");
}
