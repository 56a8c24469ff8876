/** The state of a `.wasm` machine by the names of its variables, as a failure shows it. */

import type { Machine } from "../../../host/machine/machine.js";
import { At } from "../../../host/wasm-machine/layout.js";
import { isScalar, SCALAR_BYTES, type Scalar, type Shape } from "../../../host/wasm-machine/schema.js";
import type { AnyWasmMachine, WasmState } from "../../../host/wasm-machine/wasm-machine.js";

/** A `.wasm` machine's state by its variables; unchanged for another machine, or a file that lists no variables. */
export function withVariables(code: Machine, state: unknown): unknown {
  const variables = (code as Partial<AnyWasmMachine>).program?.file.variables;
  if (state === undefined || !variables?.length) return state;
  const memory = Buffer.from((state as WasmState).memory);
  /** Reads a value of this shape. `places` are the addresses of the values that are still to be read. */
  const read = (shape: Shape, places: number[]): unknown => {
    if (typeof shape === "object" && "opaque" in shape) return undefined;
    if (typeof shape === "object" && "fields" in shape)
      return Object.fromEntries(Object.entries(shape.fields).map(([name, field]) => [name, read(field, places)]));
    if (typeof shape === "object" && "element" in shape && !isScalar(shape.element))
      return Array.from({ length: shape.length }, () => read(shape.element, places));
    const bytes = memory.subarray((places.shift() as number) - At.STATE);
    if (isScalar(shape)) return scalarAt(bytes, shape, 0);
    if (typeof shape === "string") return bytes.toString("utf16le", 4, 4 + bytes.readUInt32LE());
    if ("data" in shape) return new Uint8Array(bytes.subarray(0, shape.data));
    return Array.from({ length: shape.length }, (_, at) => scalarAt(bytes, shape.element as Scalar, at));
  };
  return Object.fromEntries(variables.map(({ at, name, shape }) => [name, read(shape, [...at])]));
}

function scalarAt(bytes: Buffer, type: Scalar, position: number): unknown {
  const [size, isSigned] = [SCALAR_BYTES[type], type.startsWith("i")];
  const at = position * size;
  if (type === "bool") return bytes[at] !== 0;
  if (type.startsWith("f")) return size === 4 ? bytes.readFloatLE(at) : bytes.readDoubleLE(at);
  if (size === 8) return isSigned ? bytes.readBigInt64LE(at) : bytes.readBigUInt64LE(at);
  return isSigned ? bytes.readIntLE(at, size) : bytes.readUIntLE(at, size);
}
