/** Reads server-sent events, as list-routes.ts writes them. */

export interface ServerEvent {
  /** Undefined where the event has none of its own. */
  readonly id: string | undefined;
  /** Empty for an event that only has an id. */
  readonly event: string;
  readonly data: string;
}

const FIELD = /^(id|event|data): ?(.*)$/gm;

export async function* eventsOf(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<ServerEvent> {
  const decoder = new TextDecoder();
  let text = "";
  for await (const piece of pieces) {
    text += decoder.decode(piece, { stream: true });
    const blocks = text.split("\n\n");
    // The last one is not complete yet.
    text = blocks.pop() ?? "";
    for (const block of blocks) {
      const fields = new Map([...block.matchAll(FIELD)].map(([, name, value]) => [name, value]));
      yield { id: fields.get("id"), event: fields.get("event") ?? "", data: fields.get("data") ?? "" };
    }
  }
}
