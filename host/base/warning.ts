/** Reports a problem that no handler has asked for: as a process warning, or on the console where there is no process. */
export function warn(code: string, message: string): void {
  const emitWarning = globalThis.process?.emitWarning;
  if (typeof emitWarning === "function") process.emitWarning(message, { type: "MetalRaftWarning", code });
  else console.warn(`MetalRaftWarning [${code}]: ${message}`);
}

/**
 * Refuses an option that is not among the known ones. Constructors and starts use it: the option may be a misspelt
 * `data` or `tls`.
 * @param hintFor may return a better hint than the list of options
 * @throws {TypeError}
 */
export function expectKnownOptions(
  subject: string,
  options: object | undefined,
  known: readonly string[],
  hintFor?: (name: string) => string | undefined,
): void {
  const [name] = unknownOptions(options, known);
  if (name === undefined) return;
  throw new TypeError(`${subject} has no option ${name}: ${hintFor?.(name) ?? `there are ${known.join(", ")}`}`);
}

/** Reports each unknown option of a running node's method. A refusal would come late, and could leave the node running. */
export function warnOfUnknownOptions(subject: string, options: object | undefined, known: readonly string[]): void {
  for (const name of unknownOptions(options, known))
    warn("unknown-option", `${subject} has no option ${name}, and ignores it: there are ${known.join(", ")}`);
}

function unknownOptions(options: object | undefined, known: readonly string[]): string[] {
  return Object.entries(options ?? {}).flatMap(([name, value]) =>
    value === undefined || known.includes(name) ? [] : [name],
  );
}
