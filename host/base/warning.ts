/** Reports a problem that no handler has asked for: as a process warning, or on the console where there is no process. */
export function warn(code: string, message: string): void {
  const emitWarning = globalThis.process?.emitWarning;
  if (typeof emitWarning === "function") process.emitWarning(message, { type: "MetalRaftWarning", code });
  else console.warn(`MetalRaftWarning [${code}]: ${message}`);
}
