/**
 * The fixed part of a typed machine's wrapper: envelopes, sessions, time and timers. host/wasm-machine/compiler/entry.ts generates the
 * rest. docs/reference/wasm-interface.md has the formats and the rules. The state begins with
 *
 *   | i64 time | i64 next due time | u64 evicted | 5 sessions | a Timer for each timer |
 *
 * In format 3, the padding of the last session holds the value of `hasDate()`.
 */

import { index, NEVER, now } from "./machine";

/** The address of an output that is an array. */
const ARRAY: usize = 0;
const CODE: usize = 4;
const INPUT_LENGTH: usize = 16;
const OUTPUT_LENGTH: usize = 20;
const POSITION: usize = 24;
const INPUT: usize = 32;
const OUTPUT: usize = 1056;
const TIME: usize = 1312;
const DUE: usize = 1320;
/** The index of the latest command whose session has given way to another member's. */
const EVICTED: usize = 1328;
const SESSIONS: usize = 1336;
const HAS_DATE: usize = 1812;
const TIMERS: usize = 1816;

const ENVELOPE_MAGIC: u32 = 0x32524dff;
const MEMBER: usize = INPUT + 4;
const STAMP: usize = INPUT + 8;
const ID: usize = INPUT + 16;
const FLOOR: usize = INPUT + 24;
const ENVELOPE_BYTES: u32 = 32;

const MAX_COMMAND_RESULT_BYTES: u32 = 64;
const MAX_QUERY_RESULT_BYTES: u32 = 256;
const SESSION_BYTES: usize = 96;

const STALE: i32 = 4;
const FORGOTTEN: i32 = 5;
const STILL_DUE: i32 = 6;
const MALFORMED: i32 = 7;
const UNKNOWN_CALL: i32 = 8;

/** The ms by which the time may be ahead of the leader's date, and still count as the date. */
const MAX_SKEW: i64 = 30_000;

/** The delays of a timer that stays due, in ms. At the longest, it wears no flash to speak of. */
const MIN_BACKOFF: i64 = 10;
const MAX_BACKOFF: i64 = 3_600_000;

/** A member's latest command. Its result follows. */
@unmanaged
class Session {
  id: u64;
  index: u64;
  member: u32;
  code: i32;
  length: u32;
}

@unmanaged
class Timer {
  due: i64;
  retryAt: i64;
  backoff: i64;
}

function expect(holds: bool): void {
  if (!holds) __refuse(MALFORMED);
}

export function refuseUnknownCall(): void {
  __refuse(UNKNOWN_CALL);
}

/** Returns the address of the input's next bytes. */
export function take(bytes: u32): usize {
  const position = load<u32>(POSITION);
  expect(position + bytes <= load<u32>(INPUT_LENGTH));
  store<u32>(POSITION, position + bytes);
  return INPUT + position;
}

/** Returns the address for the result's next bytes. */
export function put(bytes: u32): usize {
  const length = load<u32>(OUTPUT_LENGTH);
  const limit = index() == 0 ? MAX_QUERY_RESULT_BYTES : MAX_COMMAND_RESULT_BYTES;
  assert(length + bytes <= limit, "the result is too long: 64 bytes for a command, 256 for a query");
  store<u32>(OUTPUT_LENGTH, length + bytes);
  return OUTPUT + length;
}

export function expectEnd(): void {
  expect(load<u32>(POSITION) == load<u32>(INPUT_LENGTH));
}

export function takeBool(): bool {
  const byte = load<u8>(take(1));
  expect(byte <= 1);
  return byte == 1;
}

export function takeText(maxBytes: u32): string {
  const bytes = <u32>load<u8>(take(1));
  expect(bytes <= maxBytes);
  return String.UTF8.decodeUnsafe(take(bytes), bytes);
}

export function putText(text: string): void {
  const bytes = String.UTF8.byteLength(text);
  store<u8>(put(1), bytes);
  String.UTF8.encodeUnsafe(changetype<usize>(text), text.length, put(bytes));
}

/** Takes room in the heap for an array, and returns its size. */
export function beginItems(room: u32): u32 {
  store<usize>(ARRAY, __alloc(room));
  return room;
}

/** An array of numbers is its own encoding. It is copied, because the host undoes the state before it reads the result. */
export function putNumbers(items: usize, bytes: u32, room: u32): void {
  const to = putItem(bytes, room);
  for (let at: u32 = 0; at < bytes; at += 8) store<u64>(to + at, load<u64>(items + at));
}

export function itemAt(items: usize, at: i32): usize {
  const item = load<usize>(items + <usize>at * sizeof<usize>());
  assert(item != 0, "an item of the result has no value");
  return item;
}

/** Returns the address for the array's next bytes. */
export function putItem(bytes: u32, room: u32): usize {
  const length = load<u32>(OUTPUT_LENGTH);
  assert(length + bytes <= room, "the array is too long for a result: 4096 bytes, or the query's @maxBytes");
  store<u32>(OUTPUT_LENGTH, length + bytes);
  return load<usize>(ARRAY) + length;
}

export function putItemText(text: string, maxBytes: u32, room: u32): void {
  const bytes = <u32>String.UTF8.byteLength(text);
  assert(bytes <= maxBytes, "a text of the result is longer than its field");
  store<u8>(putItem(1, room), bytes);
  String.UTF8.encodeUnsafe(changetype<usize>(text), text.length, putItem(bytes, room));
}

/** The session of the command's member, or else the one that has been idle longest. */
function findSession(): Session {
  let oldest = changetype<Session>(SESSIONS);
  for (let at = SESSIONS; at < TIMERS; at += SESSION_BYTES) {
    const session = changetype<Session>(at);
    if (session.member == load<u32>(MEMBER)) return session;
    if (session.index < oldest.index) oldest = session;
  }
  return oldest;
}

function refuseWith(code: i32): bool {
  store<i32>(CODE, code);
  return false;
}

/** In format 3, the highest bit of the stamp says that it is the date. */
function takeMarkedTime(): void {
  const time = load<i64>(STAMP) & i64.MAX_VALUE;
  store<bool>(HAS_DATE, load<i64>(STAMP) < 0 && now() - time <= MAX_SKEW);
  store<i64>(TIME, max(now(), time));
}

/** Reads the envelope. Returns whether the command is new; if not, its outcome is set. */
export function begin(): bool {
  if (load<u32>(INPUT_LENGTH) < ENVELOPE_BYTES || load<u32>(INPUT) != ENVELOPE_MAGIC) return refuseWith(MALFORMED);
  store<u32>(POSITION, ENVELOPE_BYTES);
  if (isDefined(METALRAFT_DATE)) takeMarkedTime();
  else store<i64>(TIME, max(now(), load<i64>(STAMP)));
  if (load<u32>(MEMBER) == 0) return true;
  const session = findSession();
  if (session.member != load<u32>(MEMBER)) return load<u64>(FLOOR) >= load<u64>(EVICTED) || refuseWith(FORGOTTEN);
  if (session.id != load<u64>(ID)) return load<u64>(FLOOR) >= session.index || refuseWith(STALE);
  store<u32>(OUTPUT_LENGTH, session.length);
  memory.copy(OUTPUT, changetype<usize>(session) + offsetof<Session>(), MAX_COMMAND_RESULT_BYTES);
  return refuseWith(session.code);
}

/** Keeps the outcome for a repeat. */
export function remember(): void {
  if (load<u32>(MEMBER) == 0) return;
  const session = findSession();
  if (session.member != load<u32>(MEMBER)) store<u64>(EVICTED, session.index);
  session.id = load<u64>(ID);
  session.index = index();
  session.member = load<u32>(MEMBER);
  session.code = load<i32>(CODE);
  session.length = load<u32>(OUTPUT_LENGTH);
  memory.copy(changetype<usize>(session) + offsetof<Session>(), OUTPUT, MAX_COMMAND_RESULT_BYTES);
}

/** Whether the entry is the leader's, for a timer. */
export function isTimerEntry(): bool {
  return load<u32>(MEMBER) == 0 && load<u32>(INPUT_LENGTH) == ENVELOPE_BYTES;
}

function timerAt(number: i32): Timer {
  return changetype<Timer>(TIMERS + <usize>number * offsetof<Timer>());
}

export function dueOf(number: i32): i64 {
  return timerAt(number).due;
}

export function setDue(number: i32, due: i64): void {
  const timer = timerAt(number);
  timer.due = due >= 0 ? due : NEVER;
  if (timer.due > now()) timer.backoff = 0;
  // A caller's command may have removed the cause of a failure.
  if (timer.due > now() || !isTimerEntry()) timer.retryAt = 0;
}

/** Sets the time of the next timer. Returns that timer if it is due, or -1. */
export function schedule(count: i32): i32 {
  let next = -1;
  let earliest = NEVER;
  for (let number = 0; number < count; number++) {
    const time = max(timerAt(number).due, timerAt(number).retryAt);
    if (time >= earliest) continue;
    earliest = time;
    next = number;
  }
  store<i64>(DUE, earliest);
  return earliest <= now() ? next : -1;
}

/** Follows a timer's command. Delays the timer if it stays due, unless it is working off older times. */
export function backOff(number: i32, dueBefore: i64): void {
  const timer = timerAt(number);
  if (timer.due > dueBefore && timer.due != now()) return;
  timer.backoff = min(max(2 * timer.backoff, MIN_BACKOFF), MAX_BACKOFF);
  timer.retryAt = now() + timer.backoff;
  if (load<i32>(CODE) == 0) store<i32>(CODE, STILL_DUE);
}
