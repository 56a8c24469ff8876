/** A collector of traces for tests: it takes what a node sends by OTLP, and keeps it. */

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import { eventually } from "./harness.js";
import { HOST } from "./http-client.js";

interface Attribute {
  readonly key: string;
  readonly value: { readonly stringValue?: string; readonly intValue?: string; readonly doubleValue?: number };
}

interface SentSpan {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly traceState?: string;
  readonly name: string;
  readonly kind: number;
  readonly startTimeUnixNano: string;
  readonly endTimeUnixNano: string;
  readonly attributes: readonly Attribute[];
  readonly status?: { readonly code: number; readonly message: string };
}

interface Sent {
  readonly resourceSpans: readonly {
    readonly resource: { readonly attributes: readonly Attribute[] };
    readonly scopeSpans: readonly { readonly spans: readonly SentSpan[] }[];
  }[];
}

export interface TakenSpan extends Omit<SentSpan, "attributes"> {
  readonly attributes: Readonly<Record<string, string | number | undefined>>;
  /** Of the process that sent it. */
  readonly resource: TakenSpan["attributes"];
}

export class TestCollector {
  readonly spans: TakenSpan[] = [];
  /** Everything that came, as text. */
  readonly bodies: string[] = [];
  readonly headers: NodeJS.Dict<string | string[]>[] = [];
  readonly paths: string[] = [];
  /** How the next requests are answered; 200 unless stated. */
  status = 200;
  readonly #server = createServer(async (request, response) => {
    // A node may be killed while it sends.
    const body = await text(request).catch(() => undefined);
    if (body === undefined) return;
    this.paths.push(request.url ?? "");
    this.headers.push(request.headers);
    this.bodies.push(body);
    if (this.status === 200) this.#take(JSON.parse(body));
    response.writeHead(this.status, { "content-type": "application/json" }).end("{}");
  });

  static async start(): Promise<TestCollector> {
    const collector = new TestCollector();
    await new Promise<void>((resolve) => collector.#server.listen(0, HOST, resolve));
    onTestFinished(() => {
      collector.#server.closeAllConnections();
      collector.#server.close();
    });
    return collector;
  }

  get url(): string {
    return `http://${HOST}:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Waits until a trace has `count` spans. */
  async trace(id: string, count: number): Promise<readonly TakenSpan[]> {
    const find = () => this.spans.filter(({ traceId }) => traceId === id);
    try {
      return await eventually(`${count} spans`, () => (find().length >= count ? find() : undefined));
    } catch (error) {
      throw new Error(`${count} spans were expected, and these came:\n${treeOf(find()).join("\n")}`, { cause: error });
    }
  }

  #take({ resourceSpans }: Sent): void {
    for (const { resource, scopeSpans } of resourceSpans) {
      const from = valuesOf(resource.attributes);
      for (const span of scopeSpans.flatMap(({ spans }) => spans)) {
        this.spans.push({ ...span, attributes: valuesOf(span.attributes), resource: from });
      }
    }
  }
}

function valuesOf(attributes: readonly Attribute[]): TakenSpan["attributes"] {
  return Object.fromEntries(
    attributes.map(({ key, value: { doubleValue, intValue, stringValue } }) => [
      key,
      intValue === undefined ? (stringValue ?? doubleValue) : Number(intValue),
    ]),
  );
}

/** A trace as text: a line for each span, indented below the one that it is a part of, with the node that it is from. */
export function treeOf(spans: readonly TakenSpan[]): string[] {
  const below = (parent: string | undefined, depth: number): string[] =>
    spans
      .filter(({ parentSpanId }) => parentSpanId === parent)
      .sort((a, b) => Number(BigInt(a.startTimeUnixNano) - BigInt(b.startTimeUnixNano)) || a.name.localeCompare(b.name))
      .flatMap(({ name, resource, spanId }) => [
        `${"  ".repeat(depth)}${name} @${resource["metalraft.node"]}`,
        ...below(spanId, depth + 1),
      ]);
  const ids = new Set(spans.map(({ spanId }) => spanId));
  const roots = new Set(spans.map(({ parentSpanId }) => parentSpanId).filter((id) => id === undefined || !ids.has(id)));
  return [...roots].flatMap((root) => below(root, 0));
}
