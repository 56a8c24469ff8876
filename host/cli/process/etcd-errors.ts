/**
 * Translates etcd's errors for the command line. Their texts are short and always the same, because clients tell them
 * apart by these.
 */

/** The hints for logging in. */
export interface WaysIn {
  /** The flag that names the user. */
  readonly user: string;
  /** The permission that the user needs. */
  readonly needed: string;
}

const PREFIX = /^etcdserver: /;
/** etcd's error for a missing permission, which may name the key in parentheses. */
const DENIED = /^permission denied(?= \(|$)/;

export function meaningOf(text: string, { needed, user }: WaysIn): string {
  const plain = text.replace(PREFIX, "");
  if (DENIED.test(plain)) return `${plain}: ${needed}`;
  switch (plain) {
    case "user name is empty":
      return `this cluster has users: say who you are with ${user} NAME`;
    case "authentication failed, invalid user ID or password":
      return "the name or the password is wrong";
    case "too many requests":
      return "too many requests, or too many wrong passwords: try again in a moment";
    default:
      return text;
  }
}
