/** Reads the timers of a machine. They are functions of its state, so they need no storage of their own. */

import { kindOf } from "../base/checks.js";
import { isPromise, type Machine, type MaybePromise } from "./machine.js";

export interface DueCommand {
  readonly name: string;
  /** The time at which the command is due, in ms since 1970. */
  readonly time: number;
}

/**
 * The time at which a command is due; undefined if it is not.
 * @throws the error of the machine's function, or a TypeError if that returns no time
 */
export function dueTime(machine: Machine, name: string, state: unknown): MaybePromise<number | undefined> {
  const check = (time: unknown) => {
    // The minimum of nothing is null in SQL, and Infinity in JavaScript.
    if (time === undefined || time === null || time === Number.POSITIVE_INFINITY) return undefined;
    if (typeof time === "number" && !Number.isNaN(time)) return time;
    throw new TypeError(`due.${name} returned ${kindOf(time)}: return a time in ms since 1970, or undefined`);
  };
  const time = machine.due?.[name]?.(state);
  return isPromise(time) ? time.then(check) : check(time);
}

/** The timer command that is due first. The result is a promise only if one of the machine's timers returns one. */
export function nextDue(machine: Machine, state: unknown): MaybePromise<DueCommand | undefined> {
  const names = Object.keys(machine.due ?? {});
  const from = (position: number, earliest?: DueCommand): MaybePromise<DueCommand | undefined> => {
    const name = names[position];
    if (name === undefined) return earliest;
    const next = (time: number | undefined) =>
      from(position + 1, time === undefined || (earliest && earliest.time <= time) ? earliest : { name, time });
    const time = dueTime(machine, name, state);
    return isPromise(time) ? time.then(next) : next(time);
  };
  return from(0);
}
