/** The accepted encodings and forms of text. */

import { expect, test } from "vitest";
import { decodeText, linesOf, TextError } from "../../../host/base/text.js";

const JSON_TEXT = '{"a": "ä"}\n';
const utf16 = Buffer.from(JSON_TEXT, "utf16le");

test.each([
  ["as it is", Buffer.from(JSON_TEXT)],
  ["with a byte-order mark", Buffer.from(`\ufeff${JSON_TEXT}`)],
  ["with the line ends of Windows", Buffer.from(JSON_TEXT.replace("\n", "\r\n"))],
  ["with those of old Macs", Buffer.from(JSON_TEXT.replace("\n", "\r"))],
  ["in UTF-16", Buffer.from(`\ufeff${JSON_TEXT}`, "utf16le")],
  ["in UTF-16, the other way round", Buffer.from(`\ufeff${JSON_TEXT}`, "utf16le").swap16()],
  ["in UTF-16 without a mark", utf16],
  ["and that the other way round", Buffer.from(utf16).swap16()],
])("text %s is read", (_, bytes) => {
  expect(decodeText(bytes, "f")).toBe(JSON_TEXT);
});

test("what is no text is refused, with the line", () => {
  const latin = Buffer.from("a\nb\n\u00e4\n", "latin1");
  expect(() => decodeText(latin, "f")).toThrow("f is not text in UTF-8 (line 3): save it as UTF-8");
  expect(() => decodeText(Buffer.from("ab\0cd"), "f")).toThrow(TextError);
});

test("lines are those that are not blank, with their numbers, out of a spreadsheet's quotes", () => {
  expect(linesOf('\n{"a": 1}\n \t\n"{""a"": 2}"\t\n\n')).toEqual([
    { number: 2, text: '{"a": 1}' },
    { number: 4, text: '{"a": 2}' },
  ]);
});
