/** The page's text is readable in light and dark colours (WCAG 2, contrast of at least 4.5). */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

const LEAST = 4.5;
const SETS = [...readFileSync("sim/explorer/page/style/colours.css", "utf8").matchAll(/\{([^{}]+)\}/g)].map(
  ([, rules = ""]) =>
    new Map([...rules.matchAll(/--([\w-]+): (#[\da-f]{6});/g)].map(([, name = "", value = ""]) => [name, value])),
);

function luminance(colour: string): number {
  const [red = 0, green = 0, blue = 0] = [1, 3, 5].map((at) => {
    const part = Number.parseInt(colour.slice(at, at + 2), 16) / 255;
    return part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4;
  });
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

function contrast(one: string, other: string): number {
  const [dark = 0, light = 0] = [luminance(one), luminance(other)].sort((a, b) => a - b);
  return (light + 0.05) / (dark + 0.05);
}

test.each(SETS.map((colours, at) => ({ at, colours })))("set $at", ({ colours }) => {
  const of = (name: string) => colours.get(name) ?? "";
  const written = ["ink", "muted", "accent", "good", "bad"].flatMap((name) => [
    [name, of(name), of("paper")],
    [name, of(name), of("card")],
  ]);
  const onTerms = Array.from({ length: 8 }, (_, term) => [`on term ${term}`, "#ffffff", of(`term-${term}`)]);
  const pairs = [...written, ...onTerms, ["on a button", of("card"), of("accent")]];
  const faint = pairs.filter(([, text = "", ground = ""]) => !(contrast(text, ground) >= LEAST));
  expect(faint).toEqual([]);
});
