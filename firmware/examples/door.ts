// A door with a card reader: 48 badges with roles, opening hours for each role, a lock that closes by itself, a door contact,
// and the last 16 swipes.
import { hasDate, NEVER, now } from "metalraft/machine";

enum Role {
  Blocked,
  Guest,
  Staff,
}

enum Access {
  Granted,
  UnknownBadge,
  Blocked,
  Closed,
  NoDate,
}

class Badge {
  /** 0 in a free slot. */
  uid: u64 = 0;
  /** @maxBytes 16 */
  holder: string = "";
  role: Role = Role.Blocked;
}

/** Minutes of the day, in UTC. */
class Hours {
  from: u16 = 0;
  until: u16 = 1440;
}

class Swipe {
  at: i64 = 0;
  uid: u64 = 0;
  access: Access = Access.UnknownBadge;
}

const UNLOCKED_MS = 5000;

const badges = new StaticArray<Badge>(48);
for (let i = 0; i < badges.length; i++) badges[i] = new Badge();
const hours = new StaticArray<Hours>(3);
for (let i = 0; i < hours.length; i++) hours[i] = new Hours();
const swipes = new StaticArray<Swipe>(16);
for (let i = 0; i < swipes.length; i++) swipes[i] = new Swipe();
let swipeCount: u32 = 0;
let locksAt: i64 = NEVER;
let isDoorOpen: bool = false;

function slotOf(uid: u64): i32 {
  for (let i = 0; i < badges.length; i++) if (badges[i].uid == uid) return i;
  return -1;
}

/** Adds a badge, or changes it. */
export function enrol(uid: u64, /** @maxBytes 16 */ holder: string, role: Role): void {
  assert(uid != 0, "no badge has the number 0");
  assert(<u32>role <= <u32>Role.Staff, "no such role");
  let slot = slotOf(uid);
  if (slot < 0) slot = slotOf(0);
  assert(slot >= 0, "all 48 badges are taken: revoke one");
  badges[slot] = { uid, holder, role };
}

/** Returns whether the badge was known. */
export function revoke(uid: u64): bool {
  const slot = uid == 0 ? -1 : slotOf(uid);
  if (slot >= 0) badges[slot] = new Badge();
  return slot >= 0;
}

export function schedule(role: Role, from: u16, until: u16): void {
  assert(<u32>role <= <u32>Role.Staff, "no such role");
  assert(from <= until && until <= 1440, "minutes are from 0 to 1440");
  hours[role] = { from, until };
}

function accessOf(uid: u64): Access {
  const slot = uid == 0 ? -1 : slotOf(uid);
  if (slot < 0) return Access.UnknownBadge;
  const role = badges[slot].role;
  if (role == Role.Blocked) return Access.Blocked;
  // After a power cut, the time is a guess until the date returns. A role without closing hours needs no date.
  if (!hasDate()) return hours[role].until - hours[role].from == 1440 ? Access.Granted : Access.NoDate;
  const minute = <u16>((now() / 60_000) % 1440);
  return minute >= hours[role].from && minute < hours[role].until ? Access.Granted : Access.Closed;
}

export function swipe(uid: u64): Access {
  const access = accessOf(uid);
  swipes[swipeCount++ % swipes.length] = { at: now(), uid, access };
  // After a power cut without the date, the output stays off until the door has locked once. Swipes must not delay that.
  if (access == Access.Granted && (hasDate() || locksAt == NEVER)) locksAt = now() + UNLOCKED_MS;
  return access;
}

export function lock(): void {
  locksAt = NEVER;
}

/** Takes the level of a contact between a pin and ground, which is high while the door is open. */
export function doorOpen(isOpen: bool): void {
  isDoorOpen = isOpen;
}

/** @due lock */
export function lockingTime(): i64 {
  return locksAt;
}

/** @query */
export function unlocked(): bool {
  return locksAt != NEVER;
}

/** @query */
export function ajar(): bool {
  return isDoorOpen;
}

/** @query */
export function badge(uid: u64): Badge {
  const slot = uid == 0 ? -1 : slotOf(uid);
  assert(slot >= 0, "no such badge");
  return badges[slot];
}

/**
 * The last swipes, the latest first.
 * @query
 * @maxBytes 320
 */
export function recent(): StaticArray<Swipe> {
  const latest = new StaticArray<Swipe>(min<u32>(swipeCount, swipes.length));
  for (let i = 0; i < latest.length; i++) latest[i] = swipes[(swipeCount - 1 - i) % swipes.length];
  return latest;
}

/** @query */
export function count(): u32 {
  return swipeCount;
}
