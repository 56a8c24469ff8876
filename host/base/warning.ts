/** Reports a problem that no handler has asked for: as a process warning, or on the console where there is no process. */
export function warn(code: string, message: string): void {
  const emitWarning = globalThis.process?.emitWarning;
  if (typeof emitWarning === "function") process.emitWarning(message, { type: "MetalRaftWarning", code });
  else console.warn(`MetalRaftWarning [${code}]: ${message}`);
}

/**
 * Reports each option that is not among the known ones. Only a warning, because programs have always been free to pass more.
 * @param hintFor may return a better hint than the list of options
 */
export function warnOfUnknownOptions(
  subject: string,
  options: object | undefined,
  known: readonly string[],
  hintFor?: (name: string) => string | undefined,
): void {
  for (const [name, value] of Object.entries(options ?? {})) {
    if (value === undefined || known.includes(name)) continue;
    const hint = hintFor?.(name) ?? `there are ${known.join(", ")}`;
    warn("unknown-option", `${subject} has no option ${name}, and ignores it: ${hint}`);
  }
}
