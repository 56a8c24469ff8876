/** The JSON of a long message, piece by piece. */

import type { DescField, DescMessage } from "#included/protobuf";
import type { Fields } from "./codec.js";
import { encodeJson } from "./json.js";
import { jsonString } from "./json-strings.js";
import { partsOf } from "./parts.js";

/** @returns the text of what {@link encodeJson} makes */
export function* longJson(type: DescMessage, message: Fields): Generator<string> {
  let before = "{";
  /** The list whose items are being written. */
  let open: DescField | undefined;
  for (const part of partsOf(type, message)) {
    const list = part.kind !== "fields" && part.field.fieldKind === "list" ? part.field : undefined;
    const continues = open !== undefined && open === list;
    if (open !== undefined && !continues) yield "]";
    open = list;
    if (part.kind === "fields") {
      const json = contentOf(encodeJson(type, part.fields));
      if (json === "") continue;
      yield before + json;
    } else {
      const { name } = part.field;
      const head = continues ? "," : `${before}"${name}":${list === undefined ? "" : "["}`;
      if (part.kind === "items") yield head + contentOf(encodeJson(type, part.fields)[name]);
      else {
        yield head;
        yield* part.kind === "bytes" ? jsonString(part.bytes, "base64") : longJson(part.type, part.message);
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
