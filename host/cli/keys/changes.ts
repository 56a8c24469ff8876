/**
 * Changes of keys as they happen. If a connection is lost, or its node loses its leader, the next node continues after
 * the last complete revision. So no change is missing, and none comes twice.
 */

import type { IncomingMessage } from "node:http";
import * as v from "#included/valibot";
import { type ClusterClient, STUBBORN } from "../../client/cluster-client.js";
import { eventsOf } from "../../client/event-stream.js";
import { openStream } from "../../client/streams.js";
import { tell, UsageError } from "../process/output.js";
import { entrySchema } from "./entries.js";

/** ms after which a silent connection counts as lost: a node gives a sign every 15 s. */
const SILENCE_MS = 45_000;

const changeSchema = entrySchema;
const compactedSchema = v.object({ revision: v.number() });
const forbiddenSchema = v.object({ message: v.string() });

export interface Change extends v.InferOutput<typeof changeSchema> {
  readonly event: "put" | "delete";
}

/**
 * The changes, a whole revision at a time.
 * @param query selects the keys
 * @param since the revision after which they begin; now if undefined
 * @param signal ends them
 * @throws {UsageError} if the history is no longer stored, the user may not read the keys any more, or no node answers
 *   within the client's time limit
 */
export async function* changesOf(
  client: ClusterClient<IncomingMessage>,
  query: Readonly<Record<string, string>>,
  since?: number,
  signal?: AbortSignal,
): AsyncGenerator<readonly Change[]> {
  let last = since;
  for (let isFirst = true; ; isFirst = false) {
    const from = last === undefined ? {} : { since: String(last) };
    const path = `/v1/watch?${new URLSearchParams({ ...query, ...from })}`;
    const response = await openStream(client, path, SILENCE_MS, { ...(!isFirst && STUBBORN), signal });
    const end = () => response.destroy();
    signal?.addEventListener("abort", end, { once: true });
    if (signal?.aborted === true) end();
    try {
      for await (const step of stepsOf(response)) {
        last = step.revision;
        if (step.changes.length > 0) yield step.changes;
      }
    } finally {
      signal?.removeEventListener("abort", end);
      end();
    }
    if (signal?.aborted === true) return;
    tell(`the connection was lost: another node goes on${last === undefined ? "" : ` after revision ${last}`}`);
    client.skipNode();
  }
}

interface Step {
  /** The revision up to which all changes have been delivered. */
  readonly revision: number;
  readonly changes: readonly Change[];
}

/**
 * Parses a watch's response until its connection ends. Changes of an incomplete revision are dropped, because they will
 * be sent again.
 */
async function* stepsOf(response: IncomingMessage): AsyncGenerator<Step> {
  let changes: Change[] = [];
  for await (const { data, event, id } of eventsOf(withoutError(response))) {
    if (event === "compacted") {
      const { revision } = v.parse(compactedSchema, JSON.parse(data));
      throw new UsageError(
        `changes before revision ${revision} are no longer stored: get the keys as they are now, and watch from there on`,
        "compacted",
      );
    }
    if (event === "forbidden") {
      const { message } = v.parse(forbiddenSchema, JSON.parse(data));
      throw new UsageError(message, "no permission");
    }
    if (event === "put" || event === "delete") changes.push({ event, ...v.parse(changeSchema, JSON.parse(data)) });
    if (id === undefined) continue;
    yield { revision: Number(id), changes };
    changes = [];
  }
}

async function* withoutError(response: IncomingMessage): AsyncGenerator<Uint8Array> {
  const pieces = (response as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
  for (;;) {
    // A lost connection is an end like any other.
    const next = await pieces.next().catch(() => undefined);
    if (next === undefined || next.done === true) return;
    yield next.value;
  }
}
