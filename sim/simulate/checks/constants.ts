/**
 * Finds code that compares a stored constant by identity. A handler reads the constant from the state as a view, so
 * `===` is false on all members, and they agree on the wrong result. So one more member repeats the run, and gets the
 * constants themselves. It has views of all other objects, so undoing and freezing work as on a replica.
 */

import type { Machine } from "../../../host/machine/machine.js";
import { dataKindOf } from "../../../host/machine/plain-data.js";
import { Guard, Link } from "../../../host/machine/undo/guard.js";
import type { Outcome } from "../../../host/replica/state/outcome.js";
import { objectsIn } from "./states.js";

/** How messages describe that member. */
export const WITHOUT_VIEWS = {
  origin: "gets stored constants without views",
  diagnosis: "finds one identical (===) where a replica does not: compare constants by value, or store their names",
};

/** Its view is the object itself, so it never sees a write. */
class NoGuard extends Guard {
  protected begin(): never {
    throw new Error("a constant has no edits");
  }
}

/** The objects that the states of two members have held. They can only have come from the program's modules. */
export class Constants {
  readonly #firstHolders = new WeakMap<object, object>();
  readonly #found = new Set<object>();

  /** Only the machine under test is checked: nobody can correct the one before an upgrade. */
  static of(code: Machine, tested: Machine): Constants | undefined {
    return code === tested && code.isAtomic === true && code.undoLog !== undefined ? new Constants() : undefined;
  }

  /** @param state the member's state itself, not a copy */
  note(member: object, state: unknown): void {
    for (const object of objectsIn(state)) {
      const holder = this.#firstHolders.get(object);
      if (holder === undefined) this.#firstHolders.set(object, member);
      else if (holder !== member && !isOwnView(object)) this.#found.add(object);
    }
  }

  /** Repeats a run while the constants have no views. Does nothing if there are no constants. */
  async withoutViews(repeat: () => Promise<void>): Promise<void> {
    if (this.#found.size === 0) return;
    const guards = new Map([...this.#found].map((constant) => [constant, Link.get(constant)]));
    for (const constant of guards.keys()) Link.set(constant, new NoGuard(constant));
    await repeat().finally(() => {
      for (const [constant, guard] of guards) Link.set(constant, guard);
    });
  }
}

/** Whether handlers get the object itself anyway. A Map or a Set that was frozen before it was stored has a twin. */
function isOwnView(object: object): boolean {
  const kind = dataKindOf(object);
  if (kind === "Map" || kind === "Set") return !Object.isFrozen(object) || Object.hasOwn(object, "has");
  return kind !== "Object" && kind !== "Array";
}

/**
 * Whether the member without views must give up. A replica thaws a new frozen object that holds a view. On this member,
 * it may hold a constant in place of the view, and so stay frozen and refuse a later write.
 */
export function mayBeRefusedWrite(outcome: Outcome | undefined): boolean {
  return outcome !== undefined && "error" in outcome && Object(outcome.error).name === "TypeError";
}
