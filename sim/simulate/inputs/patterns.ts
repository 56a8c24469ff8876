/** Draws texts for a regular expression. It skips lookarounds and backreferences, so a text may not match. */

import { Random } from "../../base/random.js";

/** Draws a text for a part of a pattern. `room` has the optional repeats that the text may still have. */
type Draw = (random: Random, room: { repeats: number }) => string;

/** Matches one token of a regular expression: a class, an escape, a group's start, a quantifier or a character. */
const TOKEN =
  /\[(?:\\.|[^\]\\])*\]|\\(?:[pPu]\{.*?\}|u\w{4}|x\w\w|k<.*?>|.)|\((?:\?(?:<?[=!]|<.*?>|[a-z-]*:))?|(?:[*+?]|\{\d+,?\d*\})\??|./gsu;
const QUANTIFIER = /^(?:([*+?])|\{(\d+)(,?)(\d*)\})/;
const ZERO_WIDTH = /^(?:[$^]|\\[bBk1-9])/;
const CODE_POINT = /\\[ux]\{?([\da-fA-F]{2,5})/g;
/** The characters that texts are drawn from, the simple ones first, for shrinking. */
const ALPHABET = [
  ..."abcdefghijklmnopqrstuvwxyz0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_-. !#$%&'()*+,/:;=?@[]~\"\\\t\néЯ字😀",
];

const LOWEST_CHOICES = Object.assign(new Random(0), { next: () => 0 });

const compiled = new Map<string, { readonly regExp: RegExp; readonly draw: Draw }>();

export function matches(pattern: string, text: string): boolean {
  return compile(pattern).regExp.test(text);
}

/** Draws a text for a pattern. `repeats` is the most optional repeats of all quantifiers together. */
export function drawMatch(pattern: string, random: Random, repeats: number): string {
  return compile(pattern).draw(random, { repeats });
}

/** Always the same text for a pattern and a number, so that calls meet the same keys. Number 0 is the simplest text. */
export function usualMatch(pattern: string, n: number, repeats: number): string {
  return drawMatch(pattern, n === 0 ? LOWEST_CHOICES : new Random(n), repeats);
}

function compile(pattern: string) {
  const known = compiled.get(pattern) ?? { regExp: regExpOf(pattern), draw: groupOf(pattern.match(TOKEN) ?? []) };
  compiled.set(pattern, known);
  return known;
}

/** Compiles a pattern of JSON Schema, which has no flags: with the flag u, or without if that refuses it. */
function regExpOf(source: string): RegExp {
  try {
    return new RegExp(source, "u");
  } catch {
    return new RegExp(source);
  }
}

/** Compiles a group of a pattern. It consumes the tokens up to the end of the group. */
function groupOf(tokens: string[]): Draw {
  const branches: Draw[][] = [[]];
  for (let token = tokens.shift(); token !== undefined && token !== ")"; token = tokens.shift()) {
    const branch = branches.at(-1) as Draw[];
    const quantifier = QUANTIFIER.exec(token);
    if (token === "|") branches.push([]);
    else if (quantifier !== null) branch.push(repeated(branch.pop() as Draw, quantifier));
    else if (token.startsWith("(")) {
      const group = groupOf(tokens);
      branch.push(/[=!]$/.test(token) ? () => "" : group);
    } else branch.push(ZERO_WIDTH.test(token) ? () => "" : characterOf(token));
  }
  return (random, room) => oneOf(branches, random).reduce((text, draw) => text + draw(random, room), "");
}

function repeated(draw: Draw, [, sign, from, comma, to]: RegExpExecArray): Draw {
  const min = Number(from ?? sign === "+");
  const max = sign === "?" ? 1 : comma === "" ? min : Number(to || Number.POSITIVE_INFINITY);
  return (random, room) => {
    const more = max > min ? random.below(Math.min(max - min, room.repeats) + 1) : 0;
    room.repeats -= more;
    return Array.from({ length: min + more }, () => draw(random, room)).join("");
  };
}

function characterOf(token: string): Draw {
  const escaped = [...token.matchAll(CODE_POINT)].map(([, hex]) => String.fromCodePoint(Number(`0x${hex}`)));
  const regExp = regExpOf(`^${token}$`);
  const fitting = [...new Set([...ALPHABET, ...token, ...escaped])].filter((character) => regExp.test(character));
  return (random) => (fitting.length === 0 ? "" : oneOf(fitting, random));
}

/** Picks one of the options, and spends no random draw if there is only one. */
function oneOf<Value>(options: readonly Value[], random: Random): Value {
  return options.length === 1 ? (options[0] as Value) : random.pick(options);
}
