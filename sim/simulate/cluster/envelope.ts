/**
 * The input of a planned call on its way through a replica. It carries the call's id, so that members and clients can be checked against
 * each other. The calls of timers and programs have no envelope.
 */

import { validateInput } from "../../../host/machine/inputs.js";
import type { Machine } from "../../../host/machine/machine.js";
import type { InputSchema, SchemaResult } from "../../../host/machine/schema.js";
import type { Call } from "../calls.js";
import { andThen } from "../maybe-async.js";

const MARK = "\0call";

type Envelope = readonly [mark: typeof MARK, id: number, input: unknown, padding: Uint8Array | undefined];

export function seal({ id }: Pick<Call, "id">, input: unknown, padding?: Uint8Array): Envelope {
  return [MARK, id, input, padding];
}

export function unseal(value: unknown): { readonly id: number | undefined; readonly input: unknown } {
  return isEnvelope(value) ? { id: value[1], input: value[2] } : { id: undefined, input: value };
}

/**
 * A machine's schemas, made to look inside an envelope. A caller has none.
 * @param around runs each validation
 */
export function schemasForEnvelopes(
  machine: Machine,
  around: <Result>(id: number | undefined, validate: () => Result) => Result,
): Pick<Machine, "inputs" | "caller"> {
  const wrap = (name: string, schema: InputSchema): InputSchema => {
    const validate = (value: unknown) => {
      if (!isEnvelope(value)) return around(undefined, () => schema["~standard"].validate(value));
      const [, id, input, padding] = value;
      const validated = around(id, () => validateInput(machine, name, input));
      return andThen(validated, (output): SchemaResult => ({ value: seal({ id }, output, padding) }));
    };
    return { "~standard": { version: 1, vendor: schema["~standard"].vendor, validate } };
  };
  const { caller, inputs } = machine;
  return {
    inputs: inputs && Object.fromEntries(Object.entries(inputs).map(([name, schema]) => [name, wrap(name, schema)])),
    caller: caller && wrap("", caller),
  };
}

function isEnvelope(value: unknown): value is Envelope {
  return Array.isArray(value) && value[0] === MARK;
}
