/**
 * Objects that the states of several members hold, because they belong to the machine's module. That is harmless until a command changes
 * one. The difference then shows at any later command, and a replay starts with the changed object. So the object is identified first, and
 * replays fail at the command that puts it into the state.
 */

import { dataKindOf } from "../../../host/machine/plain-data.js";
import { WITHOUT_VIEWS } from "./constants.js";
import { isObject, propertyStep, show } from "./difference.js";
import type { Finding } from "./finding.js";

export const SHARING_RULE = "members share nothing";

/**
 * The object that contains a finding's difference, if it is the same one in all states that have its path.
 * @param states the members' states themselves, not copies
 */
export function findSharedObject({ text }: Finding, states: readonly unknown[]): object | undefined {
  // The cause of this difference is known, and no command has changed the constant.
  if (text.includes(WITHOUT_VIEWS.origin)) return undefined;
  const containsDifference = (path: string) => [".", "["].some((step) => text.includes(`\n  ${path}${step}`));
  const candidates = states.flatMap((state) => [...pathsOf(state, containsDifference)]);
  return candidates.find(([object, path]) => {
    const atPath = candidates.filter(([, other]) => other === path);
    return atPath.length > 1 && atPath.every(([other]) => other === object) && !isConstant(object);
  })?.[0];
}

/** Fails if the state holds an object that members share. `where` is such as `after command "push"`. */
export function checkSharing(state: unknown, shared: object, where: string): Finding | undefined {
  const path = pathsOf(state).get(shared);
  if (path === undefined) return undefined;
  return {
    rule: SHARING_RULE,
    text: `${where}, ${path} is an object from outside the state, which commands then change: put a deep copy into the state.`,
  };
}

/** The built-in objects that `users[name].count++` changes if the name is "__proto__" or "constructor". */
const BUILT_INS = Object.entries({ "Object.prototype": Object.prototype, Object }).map(
  ([name, object]) => [name, object, new Set(Object.keys(object))] as const,
);

/** Fails if a call has changed a built-in object. It undoes the change, which would break the whole process. */
export function checkBuiltIns(subject: () => string): Finding | undefined {
  let finding: Finding | undefined;
  for (const [name, object, known] of BUILT_INS) {
    for (const key of Object.keys(object)) {
      if (known.has(key) || !Reflect.deleteProperty(object, key)) continue;
      const text = `${subject()} sets ${name}${propertyStep(key)}, which no snapshot holds: keep keys from an input in a Map.`;
      finding = { rule: SHARING_RULE, text };
    }
  }
  return finding;
}

/** Every object in a state, with the first path to it that `isWanted` accepts. */
export function pathsOf(state: unknown, isWanted: (path: string) => boolean = () => true): Map<object, string> {
  const paths = new Map<object, string>(isObject(state) && isWanted("state") ? [[state, "state"]] : []);
  for (const [object, path] of paths) {
    for (const [step, child] of childrenOf(object))
      if (isObject(child) && !paths.has(child) && isWanted(path + step)) paths.set(child, path + step);
  }
  return paths;
}

function childrenOf(object: object): (readonly [step: string, child: unknown])[] {
  const kind = dataKindOf(object);
  if (kind === "Object") return Object.entries(object).map(([key, child]) => [propertyStep(key), child]);
  if (kind === "Map")
    return [...(object as Map<unknown, unknown>)].map(([key, child]) => [`.get(${show(key)})`, child]);
  return kind === "Array" || kind === "Set" ? [...(object as unknown[])].map((child, at) => [`[${at}]`, child]) : [];
}

/** Whether an object is frozen, and so safe to share. Freezing does not protect a Map, a Set or a Date. */
export function isConstant(object: object): boolean {
  return Object.isFrozen(object) && ["Object", "Array"].includes(dataKindOf(object) ?? "");
}
