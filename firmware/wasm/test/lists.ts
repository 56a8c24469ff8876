// A typed machine with enums, and with queries that return arrays, for the tests that compare engines.
enum Level {
  Low = -1,
  Normal,
  High = 1 << 4,
}

const enum Unit {
  Litre,
  Bar,
}

type Alarm = Level;

class Reading {
  unit: Unit = Unit.Litre;
  value: i16 = 0;
  /** @maxBytes 4 */
  note: string = "";
}

const readings = [new Reading(), new Reading(), new Reading()];
const ranks: StaticArray<u8> = [3, 1, 2];
let alarm = Level.Normal;

export function raise(level: Alarm): Level {
  const former = alarm;
  alarm = level;
  return former;
}

export function record(slot: u8, reading: Reading): void {
  readings[slot] = reading;
}

/** @query */
export function all(): Reading[] {
  return readings;
}

/** @query @maxBytes 8 */
export function levels(count: u8): Level[] {
  const found: Level[] = [];
  for (let i: u8 = 0; i < count; i++) found.push(alarm);
  return found;
}

/** @query */
export function squares(count: u16): Uint32Array {
  const found = new Uint32Array(count);
  for (let i = 0; i < found.length; i++) found[i] = i * i;
  return found;
}

/** Changes the state, which is undone after the result is taken. @query */
export function swapped(): StaticArray<u8> {
  ranks[0] = ranks[1];
  ranks[1] = 3;
  return ranks;
}
