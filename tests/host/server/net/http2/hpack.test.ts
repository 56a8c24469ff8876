/** Header blocks: the examples of RFC 7541, appendix C, and what is not one. */

import { expect, test } from "vitest";
import { Decoder } from "../../../../../host/server/net/http2/hpack/decoder.js";
import { encodeFields } from "../../../../../host/server/net/http2/hpack/encoder.js";

const MOST = 10_000;

function decode(decoder: Decoder, hex: string): string[] | undefined {
  // What surrounds a block does not belong to it.
  const bytes = Buffer.from(`ff${hex.replaceAll(" ", "")}ff`, "hex");
  return decoder.decode(bytes, 1, bytes.length - 1)?.map(({ name, value }) => `${name}: ${value}`);
}

test.each([
  ["remembered", "400a 6375 7374 6f6d 2d6b 6579 0d63 7573 746f 6d2d 6865 6164 6572", "custom-key: custom-header"],
  ["not remembered", "040c 2f73 616d 706c 652f 7061 7468", ":path: /sample/path"],
  ["never remembered", "1008 7061 7373 776f 7264 0673 6563 7265 74", "password: secret"],
  ["known from the start", "82", ":method: GET"],
])("a field that is %s", (_, block, field) => {
  expect(decode(new Decoder(MOST), block)).toEqual([field]);
});

const REQUESTS = [
  [":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com"],
  [":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com", "cache-control: no-cache"],
  [":method: GET", ":scheme: https", ":path: /index.html", ":authority: www.example.com", "custom-key: custom-value"],
];

test.each([
  [
    "as they are",
    [
      "8286 8441 0f77 7777 2e65 7861 6d70 6c65 2e63 6f6d",
      "8286 84be 5808 6e6f 2d63 6163 6865",
      "8287 85bf 400a 6375 7374 6f6d 2d6b 6579 0c63 7573 746f 6d2d 7661 6c75 65",
    ],
  ],
  [
    "in the Huffman code",
    [
      "8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff",
      "8286 84be 5886 a8eb 1064 9cbf",
      "8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf",
    ],
  ],
])("later blocks refer to earlier ones, with texts %s", (_, blocks) => {
  const decoder = new Decoder(MOST);
  expect(blocks.map((block) => decode(decoder, block))).toEqual(REQUESTS);
});

test("a small table forgets the oldest fields first", () => {
  const decoder = new Decoder(MOST);
  const date = (second: number) => `date: Mon, 21 Oct 2013 20:13:${second} GMT`;
  const first = [
    "3fe1 0148 0333 3032 5807 7072 6976 6174 6561 1d4d 6f6e 2c20 3231 204f 6374 2032 3031 3320 3230 3a31 333a 3231",
    "2047 4d54 6e17 6874 7470 733a 2f2f 7777 772e 6578 616d 706c 652e 636f 6d",
  ].join(" ");
  const rest = ["cache-control: private", date(21), "location: https://www.example.com"];
  expect(decode(decoder, first)).toEqual([":status: 302", ...rest]);
  expect(decode(decoder, "4803 3330 37c1 c0bf")).toEqual([":status: 307", ...rest]);
  // The first field of all has made room, so the numbers of the others end sooner.
  expect(() => decode(decoder, "c2")).toThrow("there is no field 66");
});

test.each([
  ["a field that nobody knows", "be", "there is no field 62"],
  ["field 0", "80", "there is no field 0"],
  ["a name without its end", "400a 6375", "beyond its block"],
  ["a number without its end", "7f", "beyond its block"],
  ["a number that is too long", "7fff ffff ffff 7f", "a number is too long"],
  ["a table that is larger than allowed", "3fe2 1f", "a table of 4097 bytes"],
  ["a size of the table behind a field", "8220", "behind a field"],
  ["the end of the Huffman code within a text", "0084 ffff fffc 00", "not in the Huffman code"],
  ["more padding than needed", "0082 1fff 00", "not in the Huffman code"],
  ["padding with zeros", "0081 18 00", "not in the Huffman code"],
])("%s is an error", (_, block, message) => {
  expect(() => decode(new Decoder(MOST), block)).toThrow(message);
});

test("too many fields are not returned, but later blocks can refer to them", () => {
  const decoder = new Decoder(100);
  expect(decode(decoder, "4001 6101 6240 0163 0164 4001 6501 66")).toBeUndefined();
  expect(decode(decoder, "be")).toEqual(["e: f"]);
});

test("what is encoded is decoded again, however long", () => {
  const decoder = new Decoder(100_000);
  for (const length of [0, 1, 126, 127, 128, 254, 255, 256, 16_510, 16_511, 16_512, 70_000]) {
    const block = encodeFields({ ":status": "200", name: "v".repeat(length) });
    expect(decode(decoder, Buffer.from(block).toString("hex"))).toEqual([
      ":status: 200",
      `name: ${"v".repeat(length)}`,
    ]);
  }
});
