/** Compares the calls and the enums of two versions of a machine. compiler/migration.ts compares their variables. */

import type { MachineContent } from "./file.js";
import { type Call, type Enum, formatCall, memberOf } from "./schema.js";

const fieldsOf = ({ parameters, results }: Call) => [...parameters, ...results];
const signatureOf = (call: Call) => `(${formatCall(call).replace(` ${call.name}`, "").replace(/ ->$/, "")})`;

/** A sentence for each member of an enum whose stored number gets another meaning, or none. */
function movedMembers(old: Enum, next: Enum): string[] {
  return Object.entries(old.members)
    .filter(([name, value]) => next.members[name] !== value)
    .map(([name, value]) => `${value} was ${name}, and is now ${memberOf({ enum: next }, value) ?? "no member"}`);
}

/** A sentence for each old call that programs with the old header or types can no longer use. */
export function changedCalls(old: readonly Call[], next: readonly Call[]): string[] {
  return old.flatMap((call) => {
    const successor = next.find(({ name }) => name === call.name);
    if (successor === undefined) return [`${call.name}: the call is dropped, and is refused from the switch on`];
    if (formatCall(successor) !== formatCall(call)) {
      const change = `its signature changes from ${signatureOf(call)} to ${signatureOf(successor)}`;
      return [
        `${call.name}: ${change}. The new one is refused before the switch, and the old one after it. To keep both, give the new one another name`,
      ];
    }
    const renumbered = fieldsOf(successor).find((field, at) => {
      const before = fieldsOf(call)[at]?.enum;
      return before && field.enum && movedMembers(before, field.enum).length > 0;
    });
    if (renumbered?.enum === undefined) return [];
    return [`${call.name}: the numbers of ${renumbered.enum.name} change, so its callers have to change at the switch`];
  });
}

/** A warning for each enum whose numbers in the old state change their meaning. */
export function changedEnums(old: MachineContent, next: readonly Enum[]): string[] {
  const added = next.filter(({ name }) => !old.enums.some((each) => each.name === name));
  if (old.enums.length === 0 && added.length > 0) {
    const names = added.map(({ name }) => name).join(", ");
    return [
      `${names}: the previous file names no enums. If its source had these, check that no member has another number`,
    ];
  }
  return old.enums.flatMap((before) => {
    const isRenamed = ({ members }: Enum) => Object.keys(members).some((name) => Object.hasOwn(before.members, name));
    const after = next.find(({ name }) => name === before.name) ?? added.find(isRenamed);
    const moved = after === undefined ? [] : movedMembers(before, after);
    if (moved.length === 0) return [];
    return [
      `${after?.name}: the state keeps its numbers, but ${moved.join("; ")}. Give each member its old number, or convert the values in migrate()`,
    ];
  });
}
