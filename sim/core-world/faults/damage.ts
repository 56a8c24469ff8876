/**
 * Damage to a message that its receiver can detect without a transport's checksum: what the core's own validation
 * (assembly/wire/validate.ts) must refuse. Other damage is left out on purpose. Raft trusts its members. A message
 * with other numbers in it may be just as well-formed, and say something that its sender never said. Preventing that
 * is the task of checksums, and breaking the rules with it would show nothing.
 */

import { Append, Header, MessageFormat, MessageKind } from "../../../host/core/abi.js";
import { type Envelope, kindOf } from "../network.js";

/** The first number above all kinds of messages. */
const KINDS = Math.max(...Object.values(MessageKind)) + 1;
/** A bit that no term has: terms are below 2^53. */
const HIGH_BIT = 2 ** 31;
/** Flags from this bit on have no meaning. */
const FIRST_UNKNOWN_FLAG = 8;

/** Damages an envelope; a 32-bit number decides how. */
type Damaging = (envelope: Envelope, draw: number) => void;

/** Changes a field of a message, which is a word, to any other value. */
function otherWord(field: number): Damaging {
  return ({ words }, draw) => {
    words[field >> 2] = (words[field >> 2] as number) ^ (draw === 0 ? 1 : draw);
  };
}

/** Kinds of damage that apply to every kind of message. */
const DAMAGES: Readonly<Record<string, Damaging>> = {
  "no magic": ({ bytes }, draw) => {
    bytes[Header.magic] = (bytes[Header.magic] as number) ^ (1 + (draw % 255));
  },
  /** Sets any version but the core's own, whatever it was before. */
  "another version": ({ bytes }, draw) => {
    bytes[Header.version] = (MessageFormat.VERSION + 1 + (draw % 255)) & 0xff;
  },
  "an unknown kind": ({ bytes }, draw) => {
    bytes[Header.kind] = (KINDS + (draw % (257 - KINDS))) & 0xff;
  },
  "an unknown flag": ({ words }, draw) => {
    words[Header.flags >> 2] = (words[Header.flags >> 2] as number) | (1 << (FIRST_UNKNOWN_FLAG + (draw % 24)));
  },
  "another length": otherWord(Header.length),
  "cut short": (envelope, draw) => {
    envelope.length = draw % envelope.length;
  },
  "a receiver that it did not reach": otherWord(Header.to),
  "no sender": ({ words }) => {
    words[Header.from >> 2] = 0;
  },
  "its receiver as sender": ({ words, to }) => {
    words[Header.from >> 2] = to;
  },
  "another group": otherWord(Header.group),
  "another cluster": otherWord(Header.cluster),
  "a term out of range": ({ words }, draw) => {
    const high = (Header.term >> 2) + 1;
    words[high] = (words[high] as number) | HIGH_BIT | (draw % 2 ** 20);
  },
  "another number of entries": (envelope, draw) => {
    const count = MessageFormat.HEADER + Append.count;
    if (kindOf(envelope) === MessageKind.APPEND) otherWord(count)(envelope, draw);
    else otherWord(Header.length)(envelope, draw);
  },
};

/** The kinds of damage, by name. */
export const DAMAGE_NAMES: readonly string[] = Object.keys(DAMAGES);

/** Damages a message in the way that has this number. */
export function damage(envelope: Envelope, way: number, draw: number): void {
  const damaging = DAMAGES[DAMAGE_NAMES[way] ?? ""];
  if (damaging === undefined) throw new RangeError(`there is no damage ${way}`);
  damaging(envelope, draw >>> 0);
}
