// An irrigation controller: eight zones, whose valves close by themselves, and a flow meter for each.
import { NEVER, now } from "metalraft/machine";

class Zone {
  isOpen: bool = false;
  closesAt: i64 = 0;
  litres: f64 = 0;
}

const zones = new StaticArray<Zone>(8);
for (let i = 0; i < zones.length; i++) zones[i] = new Zone();

/** @query */
export function valve(zone: u8): Zone {
  assert(<i32>zone < zones.length, "no such zone");
  return zones[zone];
}

export function open(zone: u8, seconds: u16): void {
  assert(seconds <= 3600, "a valve opens for an hour at most");
  valve(zone).isOpen = true;
  valve(zone).closesAt = now() + <i64>seconds * 1000;
}

/** A flow meter reports. Returns the zone's litres so far. */
export function water(zone: u8, amount: f64): f64 {
  assert(amount >= 0 && amount <= 1000, "an amount is from 0 to 1000 litres");
  return (valve(zone).litres += amount);
}

export function close(): void {
  for (let i = 0; i < zones.length; i++) if (zones[i].closesAt <= now()) zones[i].isOpen = false;
}

/** @due close */
export function nextClosing(): i64 {
  let earliest = NEVER;
  for (let i = 0; i < zones.length; i++) if (zones[i].isOpen) earliest = min(earliest, zones[i].closesAt);
  return earliest;
}
