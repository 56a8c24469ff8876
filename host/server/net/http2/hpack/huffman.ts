/**
 * The Huffman code of header fields (RFC 7541, appendix B). Its codes follow from their lengths: those of one length are consecutive
 * numbers, in the order of their symbols. Decoding takes four bits at a time, and each step gives at most one symbol, as no code is
 * shorter than five bits.
 */

import { ConnectionError, ErrorCode } from "../protocol.js";

/** Bits of the code of each byte, and last of the end, which is never sent. Each is a digit of base 36. */
const LENGTHS =
  "dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6cad677777777777777777777" +
  "77878djde6f56565666577666567655677777fbedskmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmo" +
  "lmnnllmlnmnnkmmmnmmnqqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrqu";
const END = 256;
const LONGEST = 30;
/** What follows the last symbol is the beginning of the end's code, ones alone, and shorter than a byte. */
const MAX_PADDING = 7;

/** Beside the next node, a step has these, and a symbol above them. */
const NODE_BITS = 9;
const NODE = (1 << NODE_BITS) - 1;
const HAS_SYMBOL = 1 << NODE_BITS;
const SYMBOL_SHIFT = NODE_BITS + 1;
const IMPOSSIBLE = -1;

/** Where four bits lead from each node of the tree of codes; node 0 is its root. */
const STEPS = new Int32Array(256 * 16);
/** Nodes at which a text may end. */
const ENDS = new Set<number>();

prepare();

/** Room for most texts, so that it need not be made for each. */
const SCRATCH = Buffer.alloc(1024);

/** @throws {ConnectionError} if it is no such code */
export function decodeHuffman(bytes: Uint8Array, start: number, end: number): string {
  // No symbol has fewer than five bits.
  const most = Math.ceil(((end - start) * 8) / 5);
  const text = most <= SCRATCH.length ? SCRATCH : Buffer.allocUnsafe(most);
  let length = 0;
  let node = 0;
  for (let i = start * 2; i < end * 2; i++) {
    const byte = bytes[i >>> 1] as number;
    const step = STEPS[(node << 4) | ((i & 1) === 0 ? byte >>> 4 : byte & 15)] as number;
    if (step === IMPOSSIBLE) throw broken();
    if ((step & HAS_SYMBOL) !== 0) text[length++] = step >>> SYMBOL_SHIFT;
    node = step & NODE;
  }
  if (!ENDS.has(node)) throw broken();
  return text.toString("latin1", 0, length);
}

function broken(): ConnectionError {
  return new ConnectionError(ErrorCode.COMPRESSION_ERROR, "a header field is not in the Huffman code");
}

function prepare(): void {
  // Each node has two children: another node, or a symbol, which is there as -1 - symbol.
  const children: [number, number][] = [[0, 0]];
  let code = 0;
  for (let length = 1; length <= LONGEST; length++) {
    code *= 2;
    for (let symbol = 0; symbol <= END; symbol++) {
      if (Number.parseInt(LENGTHS[symbol] as string, 36) === length) addCode(children, code++, length, symbol);
    }
  }
  for (const node of children.keys()) {
    for (let bits = 0; bits < 16; bits++) STEPS[(node << 4) | bits] = stepFrom(children, node, bits);
  }
  let node = 0;
  for (let ones = 0; ones <= MAX_PADDING; ones++) {
    ENDS.add(node);
    node = children[node]?.[1] as number;
  }
}

function addCode(children: [number, number][], code: number, length: number, symbol: number): void {
  let node = 0;
  for (let left = length - 1; left > 0; left--) {
    const pair = children[node] as [number, number];
    const bit = (code >>> left) & 1;
    if (pair[bit] === 0) pair[bit] = children.push([0, 0]) - 1;
    node = pair[bit] as number;
  }
  (children[node] as [number, number])[code & 1] = -1 - symbol;
}

function stepFrom(children: readonly [number, number][], from: number, bits: number): number {
  let node = from;
  let symbol = 0;
  for (let left = 3; left >= 0; left--) {
    const child = children[node]?.[(bits >>> left) & 1] as number;
    if (child === -1 - END) return IMPOSSIBLE;
    if (child < 0) symbol = HAS_SYMBOL | ((-1 - child) << SYMBOL_SHIFT);
    node = Math.max(child, 0);
  }
  return symbol | node;
}
