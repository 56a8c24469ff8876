/** Plans an upgrade: the values that are copied from the old state, the namespace `previous`, and the warnings about the rest. */

import type { Copy } from "../file.js";
import { At } from "../layout.js";
import { isScalar, maxBytesOf, SCALAR_BYTES, type Shape, type Variable } from "../schema.js";

const PREVIOUS = "previous.";

/** A scalar, a text, or an array of scalars. It is copied to a value of its path and kind that is at least as long. */
interface Leaf {
  readonly path: string;
  readonly kind: string;
  readonly type: string;
  /** The value's size; undefined if it cannot be copied. */
  readonly bytes: number | undefined;
}

/** A machine's variables, and its initial state. */
export interface Side {
  readonly variables: readonly Variable[];
  readonly state: Uint8Array;
}

function leavesOf(path: string, shape: Shape): Leaf[] {
  if (isScalar(shape)) return [{ path, kind: shape, type: shape, bytes: SCALAR_BYTES[shape] }];
  if (typeof shape === "string")
    return [{ path, kind: "text", type: `string of ${maxBytesOf(shape)} bytes`, bytes: 4 + 2 * maxBytesOf(shape) }];
  if ("opaque" in shape) return [{ path, kind: "opaque", type: shape.opaque, bytes: undefined }];
  // The layout of raw bytes is unknown, so another length is another kind.
  if ("data" in shape)
    return [{ path, kind: `data${shape.data}`, type: `memory.data(${shape.data})`, bytes: shape.data }];
  if ("fields" in shape)
    return Object.entries(shape.fields).flatMap(([name, field]) => leavesOf(`${path}.${name}`, field));
  const { element, length } = shape;
  if (isScalar(element))
    return [{ path, kind: `${element}[]`, type: `${element}[${length}]`, bytes: length * SCALAR_BYTES[element] }];
  return Array.from({ length }, (_, at) => leavesOf(`${path}[${at}]`, element)).flat();
}

/** The scalars, texts and arrays in some variables, by their paths, with their offsets in the state. */
function locate(variables: readonly Variable[]): Map<string, Leaf & { readonly offset: number }> {
  return new Map(
    variables.flatMap(({ at, name, shape }) => {
      let next = 0;
      return leavesOf(name, shape).map(
        (leaf) =>
          [leaf.path, { ...leaf, offset: leaf.bytes === undefined ? 0 : (at[next++] ?? 0) - At.STATE }] as const,
      );
    }),
  );
}

/** Joins copies that are adjacent in both the old and the new state. */
export function mergeCopies(copies: readonly Copy[]): Copy[] {
  const merged: Copy[] = [];
  for (const copy of copies.toSorted((one, other) => one.to - other.to)) {
    const last = merged.at(-1);
    if (last && last.from + last.bytes === copy.from && last.to + last.bytes === copy.to)
      merged[merged.length - 1] = { ...last, bytes: last.bytes + copy.bytes };
    else merged.push(copy);
  }
  return merged;
}

export const isPreviousVariable = ({ name }: Variable) => name.startsWith(PREVIOUS);

export function planMigration(old: Side, next: Side): { copies: Copy[]; warnings: string[]; losesValues: boolean } {
  const targets = locate(next.variables);
  const copies: Copy[] = [];
  /** A set, so that all elements of an array share one warning. */
  const warnings = new Set<string>();
  let losesValues = false;
  for (const { bytes, kind, offset: from, path, type } of locate(old.variables).values()) {
    const [target, view] = [targets.get(path), targets.get(PREVIOUS + path)];
    const warn = (text: string) => warnings.add(`${path.replace(/\[\d+\]/g, "[]")}: ${text}`);
    if (bytes === undefined) {
      warn(`a variable of the type ${type} cannot be copied, and its value is lost`);
      losesValues = true;
      continue;
    }
    if (view !== undefined) copies.push({ from, to: view.offset, bytes });
    if (target?.kind === kind && (target.bytes ?? 0) >= bytes) {
      const to = target.offset;
      copies.push({ from, to, bytes });
      if (Buffer.compare(old.state.subarray(from, from + bytes), next.state.subarray(to, to + bytes)) !== 0)
        warn(
          "it keeps its present value, so its new initial value has no effect. Assign it in migrate(), or mark a table @constant",
        );
    } else {
      losesValues ||= view === undefined;
      const isBeyondEnd = targets.has(path.replace(/\[\d+\]/g, "[0]"));
      const dropped = isBeyondEnd ? "it is dropped beyond the array's new length" : "it is dropped";
      const change = target === undefined ? dropped : `its type changes from ${type} to ${target.type}`;
      const source = PREVIOUS + path.split(/[.[]/)[0];
      warn(
        view
          ? `${change}. migrate() reads ${source}`
          : `${change}, and its value is lost. To keep it, read ${source} in migrate()`,
      );
    }
  }
  return { copies, warnings: [...warnings], losesValues };
}

/** The members of the namespace `previous`. They are variables of the new machine, into which the old values are copied. */
export function declarePrevious(variables: readonly Variable[]): string {
  const helpers: string[] = [];
  const declare = (shape: Shape): { tag: string; type: string; value: string } => {
    if (isScalar(shape)) return { tag: "", type: shape, value: "0" };
    if (typeof shape === "string") return { tag: `/** @maxBytes ${maxBytesOf(shape)} */`, type: "string", value: '""' };
    if ("opaque" in shape) return { tag: "", type: "usize", value: "0" };
    if ("data" in shape) return { tag: "", type: "usize", value: `memory.data(${shape.data}, 8)` };
    if ("fields" in shape) {
      const fields = Object.entries(shape.fields).map(([name, field]) => member("", name, field));
      const type = `__Record${helpers.length}`;
      helpers.push(`export class ${type} {\n${fields.join("\n")}\n}`);
      return { tag: "", type, value: `new ${PREVIOUS}${type}()` };
    }
    const element = declare(shape.element);
    const [type, make] = [`StaticArray<${element.type}>`, `__array${helpers.length}()`];
    helpers.push(`export function ${make}: ${type} {
      const array = new ${type}(${shape.length});
      for (let at = 0; at < array.length; at++) array[at] = ${element.value};
      return array;
    }`);
    return { tag: element.tag, type, value: PREVIOUS + make };
  };
  const member = (keywords: string, name: string, shape: Shape) => {
    const { tag, type, value } = declare(shape);
    return `${tag} ${keywords} ${name}: ${type} = ${value};`;
  };
  const members = variables
    .filter(({ at }) => at.length > 0)
    .map(({ name, shape }) => member(typeof shape === "string" ? "export let" : "export const", name, shape));
  return [...helpers, ...members].join("\n");
}
