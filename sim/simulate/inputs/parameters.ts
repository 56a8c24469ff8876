/** Reads from the source of a function whether it wants its second argument. `length` does not tell. */

/** Whether a handler uses its input. One that needs only its context names the input `_…`, or never uses it. */
export function takesInput(handler: CallableFunction): boolean {
  if (handler.length < 2) return false;
  const [name] = /^\w+/.exec(fromSecondParameter(handler)) ?? [];
  return name === undefined || (!name.startsWith("_") && String(handler).split(new RegExp(`\\b${name}\\b`)).length > 2);
}

/** Whether a handler has an input that `length` does not count: a parameter with a default, or a rest parameter. */
export function mayTakeInput(handler: CallableFunction): boolean {
  if (handler.length >= 2 || /^[^(]*=>/.test(String(handler))) return false;
  return /^[^(]*\(\s*\.{3}/.test(String(handler)) || /^(\.{3})?[a-z${[]/i.test(fromSecondParameter(handler));
}

/** The fields that a handler destructures from its input; none if it takes the input as a whole. */
export function fieldsOfInput(handler: CallableFunction): string[] {
  const [, pattern = ""] = /^\{([^{}]*)\}/.exec(fromSecondParameter(handler)) ?? [];
  return pattern.split(",").flatMap((field) => /[\w$.]+/.exec(field)?.[0] ?? []);
}

/** Patterns for a second parameter that is not meant to be `past` or `step`, judging by its name and its default. */
const OWN_PARAMETERS = { past: /^(?!past\b)\w+\s*=/, step: /^(?!step\b)\w+\s*=\s*(?:[-\d"'`]|true\b|false\b)/ };

/** Wraps a helper such as `(random, most = 10) => …`, so that it keeps its default, and does not get the argument. */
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
