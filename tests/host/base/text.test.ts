/** The accepted encodings and forms of text. */

import { expect, test } from "vitest";
import { decodeText, linesOf, TextError } from "../../../host/base/text.js";

const JSON_TEXT = '{"a": "ä"}\n';

test.each([
  ["as it is", Buffer.from(JSON_TEXT)],
  ["with a byte-order mark", Buffer.from(`\ufeff${JSON_TEXT}`)],
  ["with the line ends of Windows", Buffer.from(JSON_TEXT.replace("\n", "\r\n"))],
  ["with those of old Macs", Buffer.from(JSON_TEXT.replace("\n", "\r"))],
  ["in UTF-16", Buffer.from(`\ufeff${JSON_TEXT}`, "utf16le")],
  ["in UTF-16, the other way round", Buffer.from(`\ufeff${JSON_TEXT}`, "utf16le").swap16()],
])("text %s is read", (_, bytes) => {
  expect(decodeText(bytes, "f")).toBe(JSON_TEXT);
});

test.each([
  ["Latin-1", Buffer.from("a\r\nb\r\n\u00e4\r\n", "latin1"), 3],
  ["UTF-16 without a mark", Buffer.from(JSON_TEXT, "utf16le"), 1],
  ["UTF-16 without a mark, the other way round", Buffer.from(JSON_TEXT, "utf16le").swap16(), 1],
  ["a Cyrillic password in UTF-16 without a mark", Buffer.from("пароль", "utf16le"), 1],
  ["UTF-16 that is cut", Buffer.from("\ufeffa\nb", "utf16le").subarray(0, -1), 2],
  ["UTF-32", Buffer.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0), 1],
  ["a binary file", Buffer.from("ab\0cd"), 1],
])("%s is refused, with the line", (_, bytes, line) => {
  const message = `f is not text in UTF-8, or in UTF-16 with a byte-order mark (line ${line}): save it as UTF-8`;
  expect(() => decodeText(bytes, "f")).toThrow(new TextError(message));
});

test("lines are those that are not blank, with their numbers, out of a spreadsheet's quotes", () => {
  expect(linesOf('\n{"a": 1}\n \t\n"{""a"": 2}"\t\n\n')).toEqual([
    { number: 2, text: '{"a": 1}' },
    { number: 4, text: '{"a": 2}' },
  ]);
});
