/**
 * "metalraft/machine": what the source of a .wasm machine may import, in AssemblyScript (docs/guide/wasm-machines.md). The build adds
 * the namespace `previous`. The addresses are those of host/wasm-machine/layout.ts. Nothing here allocates.
 *
 * The code of this directory is part of each machine's identity: a source must compile to the same file in every release.
 */

const INDEX: usize = 8;
const INPUT_LENGTH: usize = 16;
const OUTPUT_LENGTH: usize = 20;
/** The position of the next read. The host clears it with the rest. */
const POSITION: usize = 24;
const INPUT: usize = 32;
const OUTPUT: usize = 1056;
const OUTPUT_BYTES: i32 = 256;
const TIME: usize = 1312;
const HAS_DATE: usize = 1812;

const MINUS: i32 = 0x2d;
const POINT: i32 = 0x2e;
const ZERO: i32 = 0x30;

/** The command's position in the log; 0 in a query. */
export function index(): u64 {
  return load<u64>(INDEX);
}

/** The time at which the leader took the command, in ms; in a query, that of the last command. It never goes back. */
export function now(): i64 {
  if (!isDefined(METALRAFT_TYPED)) ERROR("only a typed machine has now(): export named commands in place of apply and query");
  return load<i64>(TIME);
}

/** Whether `now()` is the date. Otherwise it is a guess: boards have no date after a power cut, until they fetch it. */
export function hasDate(): bool {
  if (!isDefined(METALRAFT_TYPED)) ERROR("only a typed machine has hasDate(): export named commands");
  return load<bool>(HAS_DATE);
}

/** The time of a timer that is not set. */
export const NEVER: i64 = i64.MAX_VALUE;

function isDigit(byte: i32): bool {
  return <u32>(byte - ZERO) <= 9;
}

/** The command or the query, read from front to back. */
export namespace input {
  /** The number of bytes that have not been read. */
  export function remaining(): i32 {
    return load<i32>(INPUT_LENGTH) - load<i32>(POSITION);
  }

  /** The byte so far ahead, without reading it; -1 beyond the end. */
  export function peek(ahead: i32 = 0): i32 {
    return <u32>ahead < <u32>remaining() ? <i32>load<u8>(INPUT + <usize>(load<i32>(POSITION) + ahead)) : -1;
  }

  function skip(bytes: i32): void {
    assert(bytes <= remaining());
    store<i32>(POSITION, load<i32>(POSITION) + bytes);
  }

  /** Reads an integer of a type, little-endian, such as `input.read<u16>()`. Traps beyond the end. */
  export function read<T>(): T {
    skip(<i32>sizeof<T>());
    return load<T>(INPUT + <usize>load<i32>(POSITION) - sizeof<T>());
  }

  /** Reads an ASCII text if the input continues with it, and returns whether it does. */
  export function take(text: string): bool {
    for (let i = 0; i < text.length; i++) {
      if (peek(i) != text.charCodeAt(i)) return false;
    }
    skip(text.length);
    return true;
  }

  /** Reads a decimal number with up to `places` digits after the point: "21.5" and "21.50" with one place are 215.
   * Returns `otherwise`, and reads nothing, if no such number follows or it does not fit. */
  export function decimal(places: i32, otherwise: i32): i32 {
    const start = peek() == MINUS ? 1 : 0;
    let length = start;
    let value: i64 = 0;
    while (isDigit(peek(length)) && value <= i32.MAX_VALUE) value = value * 10 + peek(length++) - ZERO;
    if (length == start) return otherwise;
    if (peek(length) == POINT && isDigit(peek(length + 1))) length++;
    for (; places > 0 && value <= i32.MAX_VALUE; places--) {
      value = value * 10 + (isDigit(peek(length)) ? peek(length++) - ZERO : 0);
    }
    if (!isDefined(METALRAFT_FORMAT_1)) while (peek(length) == ZERO) length++;
    if (isDigit(peek(length)) || value > i32.MAX_VALUE) return otherwise;
    skip(length);
    return <i32>(start == 1 ? -value : value);
  }
}

/** The result: up to 64 bytes for a command, and 256 for a query. More is a trap. */
export namespace output {
  /** Appends an integer of a type, little-endian. */
  export function write<T>(value: T): void {
    const length = load<i32>(OUTPUT_LENGTH);
    assert(length + <i32>sizeof<T>() <= OUTPUT_BYTES);
    store<T>(OUTPUT + <usize>length, value);
    store<i32>(OUTPUT_LENGTH, length + <i32>sizeof<T>());
  }

  /** Appends an ASCII text. */
  export function text(text: string): void {
    for (let i = 0; i < text.length; i++) write<u8>(<u8>text.charCodeAt(i));
  }

  /** Appends a decimal number: 215 with one place is "21.5". */
  export function decimal(value: i32, places: i32 = 0): void {
    if (value < 0) write<u8>(<u8>MINUS);
    const size = abs(<i64>value);
    let unit: i64 = 1;
    let position = 0;
    for (; position < places || unit * 10 <= size; position++) unit *= 10;
    for (; position >= 0; position--) {
      write<u8>(<u8>(ZERO + ((size / unit) % 10)));
      if (position == places && places > 0) write<u8>(<u8>POINT);
      unit /= 10;
    }
  }
}
