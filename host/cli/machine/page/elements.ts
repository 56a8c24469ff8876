/** The page's elements. Every text from a machine becomes a text node. */

import type { Call, Field } from "../../../wasm-machine/schema.js";

export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  properties: Partial<HTMLElementTagNameMap[Tag]> = {},
  ...children: readonly (Node | string)[]
): HTMLElementTagNameMap[Tag] {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

/** "openDoor" and "badge.holder" become "Open door" and "Badge holder". */
export function titleOf(name: string): string {
  const words = name
    .replace(/([a-z\d])([A-Z])/g, (_, end, begin) => `${end} ${begin.toLowerCase()}`)
    .replace(/[._]/g, " ");
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** A value, a record as a list, or an array as a table. */
export function resultView({ isArray, results }: Call, result: unknown): HTMLElement {
  const textIn = (item: unknown, field: Field) => textOf(field, field.name === "" ? item : Object(item)[field.name]);
  const [first] = results;
  if (first === undefined) return element("p", {}, "Done");
  if (Array.isArray(result) && result.length === 0) return element("p", { className: "muted" }, "None");
  if (first.name === "") {
    const text = (isArray ? (result as unknown[]) : [result]).map((item) => textIn(item, first)).join(", ");
    return element("p", { className: text.length > 12 ? "long" : "single" }, text);
  }
  if (!isArray) {
    const row = (field: Field) => [element("dt", {}, titleOf(field.name)), element("dd", {}, textIn(result, field))];
    return element("dl", {}, ...results.flatMap(row));
  }
  const head = element("tr", {}, ...results.map(({ name }) => element("th", {}, titleOf(name))));
  const rows = (result as unknown[]).map((item) =>
    element("tr", {}, ...results.map((field) => element("td", {}, textIn(item, field)))),
  );
  return element("div", { className: "table", tabIndex: 0 }, element("table", {}, head, ...rows));
}

function textOf(field: Field, value: unknown): string {
  if (typeof value === "boolean") return value ? "Yes" : "No";
  if (field.type === "f32" && typeof value === "number") return String(Number(value.toPrecision(7)));
  if (isDate(field, Number(value))) return new Date(Number(value)).toLocaleString();
  const member = Object.entries(field.enum?.members ?? {}).find(([, number]) => number === value);
  return member === undefined ? String(value ?? "not a number") : titleOf(member[0]);
}

/**
 * Whether a field is shown as a date. The schema has no dates, so its name must suggest one, and its value must be a
 * date from 2001 to 2096 in ms.
 */
function isDate({ name, type }: Field, value: number): boolean {
  return type.endsWith("64") && /(^|\.)(at|time)$|(At|Time)$/.test(name) && value > 1e12 && value < 4e12;
}
