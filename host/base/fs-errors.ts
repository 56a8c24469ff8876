/** Messages and hints for the system's file errors. All messages about such errors come from here. */

/** By the system's error code. */
const HINTS: Readonly<Record<string, string>> = {
  ENOSPC: "Free space on this disk, then",
  EDQUOT: "Raise the disk quota or free space, then",
  EIO: "The disk reports a fault: check the system's log, replace the disk if necessary, then",
  EMFILE: "Raise the limit on open files (ulimit -n), then",
  ENFILE: "Raise the system's limit on open files, then",
  EFBIG: "Raise the limit on the size of files (ulimit -f), then",
  EACCES: "Give this user read and write access to it, or choose another place",
  EPERM: "Give this user read and write access to it, or choose another place",
  EROFS: "Mount the file system writable, or choose another directory",
  ENOENT: "Check the path: there is no such file or directory",
  ENOTDIR: "Choose a directory: a part of this path is a file",
  EEXIST: "Choose a directory: this path is a file",
  EISDIR: "Give a file: this is a directory",
  ENAMETOOLONG: "Choose a shorter path",
  ELOOP: "Check the path: its links lead in a circle",
};
const DEFAULT_HINT = "Remove the cause, then";

/** The system's message consists of its code, what that means, and the call with its path. */
const SYSTEM_MESSAGE = /^E[A-Z0-9]+: (.+?)(?:, \w+(?: .*)?)?$/s;

/** Names for the system calls that commands make. */
const ACTIONS: Readonly<Record<string, string>> = { mkdir: "create the directory", scandir: "list the directory" };

/**
 * Says why an operation on a file failed, and what to do about it.
 * @param next what to do once the cause is removed
 */
export function describeFileError(action: string, file: string, cause: unknown, next = "try again"): string {
  const code = codeOf(cause);
  const message = reasonOf(cause);
  const meaning = SYSTEM_MESSAGE.exec(message)?.[1] ?? message;
  const detail = code === undefined ? meaning : `${meaning} (${code})`;
  const hint = HINTS[code ?? ""] ?? DEFAULT_HINT;
  return `cannot ${action} ${file}: ${detail}. ${hint.endsWith("then") ? `${hint} ${next}` : hint}.`;
}

/** The same for an error from an unknown operation; undefined if it is not about a file. */
export function describeUncaughtFileError(error: unknown, next: string): string | undefined {
  if (!(error instanceof Error && "syscall" in error) || codeOf(error) === undefined) return undefined;
  const call = String(error.syscall);
  if ("path" in error) return describeFileError(ACTIONS[call] ?? call, String(error.path), error, next);
  return call === "write" ? describeFileError("write", "the output", error, next) : undefined;
}

/** The system's code of an error, such as ENOENT. */
export function codeOf(error: unknown): string | undefined {
  return error instanceof Error && "code" in error && typeof error.code === "string" ? error.code : undefined;
}

/** Whether the error, or its cause, says that the process or the system has no free file descriptor. */
export function lacksDescriptor(error: unknown): boolean {
  const code = codeOf(error);
  return code === "EMFILE" || code === "ENFILE" || (error instanceof Error && lacksDescriptor(error.cause));
}

/**
 * The text of an error, for the message of another one. Any thrown value has a text, and errors need not be of this
 * realm: test runners have their own.
 */
export function reasonOf(error: unknown): string {
  try {
    const message = typeof error === "object" && error !== null && "message" in error ? error.message : undefined;
    return typeof message === "string" ? message : String(error);
  } catch {
    return "a value that has no text";
  }
}
