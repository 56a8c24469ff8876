// A thermostat. Commands: "set 21.5", "up", "down", and "measured 19.8" from a sensor. Every command and query returns the state.
import { input, output } from "metalraft/machine";

// Temperatures are in tenths of a degree.
const LOWEST: i32 = 50;
const HIGHEST: i32 = 300;
const STEP: i32 = 5;
// The heating starts this far below the set point, so that it does not flutter.
const HYSTERESIS: i32 = 3;
const NO_NUMBER: i32 = i32.MIN_VALUE;

// Top-level variables are the replicated state.
let setPoint: i32 = 200;
let measured: i32 = 200;
let isHeating: bool = false;

export function apply(): void {
  let wanted = setPoint;
  let temperature = measured;
  if (input.take("set ")) wanted = input.decimal(1, NO_NUMBER);
  else if (input.take("measured ")) temperature = input.decimal(1, NO_NUMBER);
  else if (input.take("up")) wanted = min(setPoint + STEP, HIGHEST);
  else if (input.take("down")) wanted = max(setPoint - STEP, LOWEST);

  if (input.remaining() > 0 || temperature == NO_NUMBER || wanted < LOWEST || wanted > HIGHEST) {
    output.text("no: try set 5.0 to set 30.0, up, down or measured 19.8");
    return;
  }
  setPoint = wanted;
  measured = temperature;
  isHeating = measured < setPoint - (isHeating ? 0 : HYSTERESIS);
  query();
}

export function query(): void {
  output.text("set ");
  output.decimal(setPoint, 1);
  output.text(", measured ");
  output.decimal(measured, 1);
  output.text(isHeating ? ", heating" : ", idle");
}
