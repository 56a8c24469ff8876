/** Reads the server-sent events of `/v1/watch`, with `eventsource-parser`. */

import { createParser } from "#included/eventsource-parser";

export interface ServerEvent {
  /** The event's id; undefined if the event has none of its own. */
  readonly id: string | undefined;
  /** The event's type; empty for an event that only has an id. */
  readonly event: string;
  readonly data: string;
  /** The text of the event's last comment, if there is any. */
  readonly comment: string | undefined;
}

export async function* eventsOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<ServerEvent> {
  const events: ServerEvent[] = [];
  let comment: string | undefined;
  const parser = createParser({
    onComment(text) {
      comment = text || undefined;
    },
    onEvent({ data, event = "", id }) {
      events.push({ id, event, data: data.replace(/\n$/, ""), comment });
      comment = undefined;
    },
  });
  const decoder = new TextDecoder();
  let last = "";
  for await (const chunk of chunks) {
    const text = last + decoder.decode(chunk, { stream: true });
    // The parser skips events without data, and a watch reports progress by an id alone. So each gets an empty line of data.
    parser.feed(text.replaceAll("\n\n", "\ndata\n\n").slice(last.length));
    last = text.slice(-1);
    yield* events.splice(0);
  }
}
