// Takes over from the irrigation example, and adds a running total.
import { valve, water as count } from "../../examples/irrigation";
export { close, nextClosing, open, valve } from "../../examples/irrigation";

let litres: f64 = 0;

export function water(zone: u8, amount: f64): f64 {
  litres += amount;
  return count(zone, amount);
}

/** @query */
export function total(): f64 {
  return litres;
}

export function migrate(): void {
  for (let zone: u8 = 0; zone < 8; zone++) litres += valve(zone).litres;
}
