/** An error that the user can correct: its message is shown, its stack is not. */
export class UsageError extends Error {
  override readonly name = "UsageError";

  /** @param kind a name for programs: the cluster's name for this error. */
  constructor(
    message: string,
    readonly kind = "failed",
  ) {
    super(message);
  }
}

/** Ends a message with a full stop if it has none, so that another sentence can follow. */
export function sentence(message: string): string {
  return /[.?!]$/.test(message) ? message : `${message}.`;
}
