/** A header field. */

/** What each counts beyond its letters (RFC 7541, 4.1). */
const OVERHEAD_BYTES = 32;
const NAME = /^:?[!#$%&'*+\-.^_`|~0-9a-z]+$/;
const VALUE = /^(?![ \t])[^\0\r\n]*(?<![ \t])$/;

export interface Field {
  readonly name: string;
  readonly value: string;
  readonly bytes: number;
  /** Whether all of its letters are allowed (RFC 9113, 8.2.1). */
  readonly isValid: boolean;
}

export function fieldOf(name: string, value: string): Field {
  const bytes = name.length + value.length + OVERHEAD_BYTES;
  return { name, value, bytes, isValid: NAME.test(name) && VALUE.test(value) };
}
