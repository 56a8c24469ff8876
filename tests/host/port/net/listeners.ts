/** A listener for tests of the protocols. */

import { onTestFinished } from "vitest";
import { MemoryBudget } from "../../../../host/base/memory-budget.js";
import { HttpError } from "../../../../host/http/http-error.js";
import type { HttpRequest, HttpResponse } from "../../../../host/http/message.js";
import { errorResponse, jsonResponse, sendResponse } from "../../../../host/http/response.js";
import { RequestContext } from "../../../../host/port/net/http/request-context.js";
import { ClientListener, type ClientListenerOptions } from "../../../../host/port/net/listener.js";

const MAX_BODY_BYTES = 1000;

export interface Served {
  readonly port: number;
  readonly listener: ClientListener;
  /** The requests so far, the newest last. */
  readonly contexts: RequestContext[];
}

/**
 * By default it responds with what a route would see of the request.
 * @param beforeResponse awaited before each such response
 */
export async function startListener(
  options: Partial<ClientListenerOptions> = {},
  beforeResponse: (url: string) => Promise<unknown> | undefined = () => undefined,
): Promise<Served> {
  const budget = new MemoryBudget();
  const contexts: RequestContext[] = [];
  const serve = async (request: HttpRequest, response: HttpResponse) => {
    const context = new RequestContext(request, response, { budget, timeout: 20_000 });
    contexts.push(context);
    const echoed = await echo(context).catch((error: unknown) =>
      error instanceof HttpError ? errorResponse(error) : fail(error),
    );
    await beforeResponse(request.url);
    context.end();
    await sendResponse(request, response, echoed, false, context.hasUnreadBody);
  };
  const listener = new ClientListener({
    onRequest: (request, response) => void serve(request, response).catch(fail),
    onError: fail,
    ...options,
  });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => listener.close(0));
  return { port: listener.port, listener, contexts };
}

function fail(error: unknown): never {
  throw error;
}

async function echo(context: RequestContext) {
  const { method, request, url } = context;
  const body = await context.readBody({ what: "the body", maxBytes: MAX_BODY_BYTES });
  return jsonResponse(200, { method, url, headers: request.headers, body: body.toString("latin1") });
}
