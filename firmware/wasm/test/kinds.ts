// A typed machine with each kind of value, for the tests that compare engines.
class Sample {
  small: i8 = 0;
  wide: u64 = 0;
  signed: i64 = 0;
  ratio: f32 = 0.5;
  isOn: bool = false;
  /** @maxBytes 8 */
  label: string = "none";
}

const history: Sample[] = [new Sample(), new Sample()];
const doubles = new Float64Array(2);
let single: f32 = 0;
let name = "first";
let formerName = "";

export function push(sample: Sample): Sample {
  history[1] = history[0];
  history[0] = sample;
  return history[1];
}

export function rename(text: string): string {
  formerName = name;
  name = text;
  return formerName;
}

export function extend(text: string): void {
  name += text;
}

export function overflow(): void {
  history[2] = new Sample();
}

/** Returns bits, so that a NaN shows its sign and its payload. */
export function divide(dividend: f64, divisor: f64): u64 {
  const quotient = dividend / divisor;
  doubles[0] = -quotient;
  doubles[1] = copysign(1.0, quotient) + sqrt(abs(dividend)) * divisor + nearest(dividend) + <f64><i32>quotient;
  single = min(<f32>quotient, floor(<f32>divisor)) * 0.1 + sqrt(<f32>dividend);
  return reinterpret<u64>(quotient);
}

/** @query */
export function sample(age: u16): Sample {
  if (age > 100) throw new RangeError("nobody remembers that");
  assert(age < 10);
  return history[age];
}

/** @query */
export function echo(value: f64): f64 {
  return value;
}

/** @query */
export function bits(value: f64): u64 {
  return reinterpret<u64>(value);
}
