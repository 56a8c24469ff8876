/** The texts of errors, and hints for the system's file errors. All messages about file errors come from here. */

import { isError } from "./realms.js";

/** The start of the hint for each of the system's error codes. */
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
/** The most causes of an error that are followed, because their chain may be a circle. */
const MAX_CAUSES = 5;

/** Extracts the meaning from a system error's message, which has the code, its meaning, and the call with its path. */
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

/** Like {@link describeFileError}, for an error of an unknown operation. Undefined if it is not about a file. */
export function describeUncaughtFileError(error: unknown, next: string): string | undefined {
  if (!(isError(error) && "syscall" in error) || codeOf(error) === undefined) return undefined;
  const call = String(error.syscall);
  if ("path" in error) return describeFileError(ACTIONS[call] ?? call, String(error.path), error, next);
  return call === "write" ? describeFileError("write", "the output", error, next) : undefined;
}

/** The system's code of an error, such as ENOENT. */
export function codeOf(error: unknown): string | undefined {
  return isError(error) && "code" in error && typeof error.code === "string" ? error.code : undefined;
}

/** Whether the error, or its cause, says that the process or the system has no free file descriptor. */
export function lacksDescriptor(error: unknown): boolean {
  const code = codeOf(error);
  return code === "EMFILE" || code === "ENFILE" || (isError(error) && lacksDescriptor(error.cause));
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

/**
 * The text of an application's error with its causes, such as "fetch failed: connect ECONNREFUSED 10.0.0.7:25".
 * It is meant for operators. A remote caller gets only {@link reasonOf}, because a cause may reveal internals.
 * @param maxLength applies to each message, so that a long one does not push out its cause
 */
export function describeError(error: unknown, maxLength = Number.POSITIVE_INFINITY): string {
  let text = "";
  try {
    for (let each = error, depth = 0; depth <= MAX_CAUSES; depth++) {
      const message = reasonOf(each);
      const start = message.slice(0, maxLength);
      // Many errors quote their cause already, and `describeFileError` gives its code.
      const isQuoted = text.includes(start) || (depth > 0 && text.includes(`(${codeOf(each)}).`));
      if (!isQuoted) text += `${text === "" ? "" : ": "}${start}${start === message ? "" : "..."}`;
      // A failed connection to a host with several addresses is an AggregateError without a message.
      const { cause, errors, name } = Object(each);
      each = cause ?? (name === "AggregateError" ? errors[0] : undefined);
      if (each === undefined) break;
    }
  } catch {
    // A getter has thrown, so the chain ends here.
  }
  return text;
}
