/** Reads from the source of a function whether it wants its second argument. `length` does not tell. */

/** A handler that needs only its context still has a second parameter. Its name then starts with `_`, or is never used. */
export function takesInput(handler: CallableFunction): boolean {
  if (handler.length < 2) return false;
  const [name] = /^\w+/.exec(fromSecondParameter(handler)) ?? [];
  return name === undefined || (!name.startsWith("_") && String(handler).split(new RegExp(`\\b${name}\\b`)).length > 2);
}

/** Whether it has an input that `length` does not count, because the parameter has a default or is a rest parameter. */
export function mayTakeInput(handler: CallableFunction): boolean {
  if (handler.length >= 2 || /^[^(]*=>/.test(String(handler))) return false;
  return /^[^(]*\(\s*\.{3}/.test(String(handler)) || /^(\.{3})?[a-z${[]/i.test(fromSecondParameter(handler));
}

/** The second parameters that stand for something else. A default for `step` may be any object, because `step` can be undefined. */
const OWN_PARAMETERS = { past: /^(?!past\b)\w+\s*=/, step: /^(?!step\b)\w+\s*=\s*(?:[-\d"'`]|true\b|false\b)/ };

/** A helper such as `(random, most = 10) => …` must keep its default, and not get the argument in its place. */
export function keepingDefault<Code>(code: Code, argument: keyof typeof OWN_PARAMETERS): Code {
  if (typeof code !== "function" || !OWN_PARAMETERS[argument].test(fromSecondParameter(code))) return code;
  return ((first: unknown) => code(first)) as Code;
}

function fromSecondParameter(code: CallableFunction): string {
  const source = String(code);
  let at = source.indexOf("(") + 1;
  for (let depth = 0; at < source.length && depth >= 0 && (depth > 0 || source[at] !== ","); at++)
    depth += Number("{[(".includes(source.charAt(at))) - Number("}])".includes(source.charAt(at)));
  return source[at] === "," ? source.slice(at + 1).trimStart() : "";
}
