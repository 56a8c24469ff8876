/** A form for each call, made from its parameters. */

import type { Call, Field } from "../../../wasm-machine/schema.js";
import { element, resultView, titleOf } from "./elements.js";

/** Makes a call, and resolves with its result. */
export type Send = (call: Call, input: unknown) => Promise<unknown>;

interface Control {
  readonly input: HTMLInputElement | HTMLSelectElement;
  /** The value in JSON. */
  read(): unknown;
}

/** The form for a call. Without parameters it is one button, and otherwise it opens when it is tapped. */
export function callForm(call: Call, send: Send): HTMLElement {
  const controls = call.parameters.map((field) => ({ field, ...controlOf(field) }));
  const labels = controls.map(({ field, input }) => element("label", {}, titleOf(field.name || "text"), input));
  const button = element("button", { type: "submit" }, titleOf(call.name));
  const output = element("output");
  const form = element("form", { ariaLabel: titleOf(call.name) }, ...labels, button, output);
  const show = (className: string, view: Node) => {
    output.className = className;
    output.replaceChildren(view);
    button.disabled = false;
  };
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    button.disabled = true;
    output.replaceChildren();
    send(call, inputOf(controls)).then(
      (result) => show("", resultView(call, result)),
      (error: Error) => show("bad", element("p", {}, error.message)),
    );
  });
  if (controls.length === 0) return form;
  const names = element("span", { className: "muted" }, call.parameters.map(({ name }) => name).join(", "));
  return element("details", {}, element("summary", {}, element("strong", {}, titleOf(call.name)), names), form);
}

function inputOf(controls: readonly (Control & { readonly field: Field })[]): unknown {
  const input: Record<string, unknown> = {};
  for (const { field, read } of controls) {
    const [outer = "", inner] = field.name.split(".");
    input[outer] = inner === undefined ? read() : { ...Object(input[outer]), [inner]: read() };
  }
  // A machine of interface 1 takes a bare text.
  return input[""] ?? input;
}

function controlOf({ enum: names, type }: Field): Control {
  if (names !== undefined) {
    const options = Object.keys(names.members).map((value) => element("option", { value }, titleOf(value)));
    const input = element("select", {}, ...options);
    return { input, read: () => input.value };
  }
  if (type === "bool") {
    const input = element("input", { type: "checkbox" });
    return { input, read: () => input.checked };
  }
  if (type.startsWith("text")) {
    const input = element("input", { maxLength: Number(type.slice("text".length)), autocapitalize: "off" });
    return { input, read: () => input.value };
  }
  if (type.startsWith("f")) {
    const input = element("input", { type: "number", step: "any", required: true });
    return { input, read: () => input.valueAsNumber };
  }
  const bits = Number(type.slice(1));
  if (bits === 64) {
    const hint = "A whole number, or one in hexadecimal such as 0x1f";
    const input = element("input", {
      pattern: String.raw`\s*(-?\d+|0[xX][\da-fA-F]+)\s*`,
      title: hint,
      required: true,
    });
    return { input, read: () => String(BigInt(input.value)) };
  }
  const min = type.startsWith("u") ? 0 : -(2 ** (bits - 1));
  const range = { min: `${min}`, max: `${min + 2 ** bits - 1}` };
  const input = element("input", { type: "number", required: true, ...range, inputMode: min === 0 ? "numeric" : "" });
  return { input, read: () => input.valueAsNumber };
}
