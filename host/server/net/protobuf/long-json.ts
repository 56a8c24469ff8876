/** The JSON of a long message, piece by piece. */

import { jsonString } from "../json-strings.js";
import { toJson } from "./json.js";
import { partsOf } from "./parts.js";
import type { Draft, Field, MessageType } from "./schema.js";

/** @returns the text of what {@link toJson} makes */
export function* longJson<Message>(type: MessageType<Message>, message: Draft<Message>): Generator<string> {
  let before = "{";
  /** The list whose items are being written. */
  let open: Field | undefined;
  for (const part of partsOf(type, message)) {
    const list = part.kind !== "fields" && part.field.repeated === true ? part.field : undefined;
    const continues = open !== undefined && open === list;
    if (open !== undefined && !continues) yield "]";
    open = list;
    if (part.kind === "fields") {
      const json = contentOf(toJson(type, part.fields as Draft<Message>));
      if (json === "") continue;
      yield before + json;
    } else {
      const { original } = part.field;
      const head = continues ? "," : `${before}"${original}":${list === undefined ? "" : "["}`;
      if (part.kind === "items") yield head + contentOf(toJson(type, part.fields as Draft<Message>)[original]);
      else {
        yield head;
        yield* part.kind === "bytes"
          ? jsonString(part.bytes, "base64")
          : longJson(part.type, part.message as Draft<unknown>);
      }
    }
    before = ",";
  }
  yield before === "{" ? "{}" : "}";
}

/** The JSON of an object or an array, without its brackets. */
function contentOf(value: unknown): string {
  return JSON.stringify(value).slice(1, -1);
}
