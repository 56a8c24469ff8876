/** Tracks the fields, list items and alternatives of a call's input, to name those that no accepted input had. */

/** A field, list item or alternative in the tree of one schema. It is plain data, so a worker can send it. */
export interface InputPart {
  /** The parts inside this one, by their step in a path, such as ".coupon" or "[]". */
  readonly children: Map<string, InputPart>;
  /** Whether the part is a constant, which only has to pass the schema: a command may refuse one by design. */
  isConstant: boolean;
  isAccepted: boolean;
  refusals: number;
  /** Why one of the inputs with this part was refused. */
  reason: string;
}

export function partOf(parts: Map<string, InputPart>, step: string): InputPart {
  const known = parts.get(step);
  if (known !== undefined) return known;
  const part = { children: new Map(), isConstant: false, isAccepted: false, refusals: 0, reason: "" };
  parts.set(step, part);
  return part;
}

/** Counts a refusal for each part of an input. `explain` is slow, so it is called ever more rarely. */
export function noteRefusal(parts: Iterable<InputPart>, explain: () => string): void {
  for (const part of parts) if (Number.isInteger(Math.log2(++part.refusals))) part.reason = explain();
}

/** Merges a worker's tree of input parts into another. It reports its totals repeatedly, so counts are not added. */
export function mergeParts(into: Map<string, InputPart>, from: Map<string, InputPart>): Map<string, InputPart> {
  for (const [step, { children, isAccepted, reason, refusals }] of from) {
    const part = partOf(into, step);
    part.isAccepted ||= isAccepted;
    if (refusals > part.refusals) Object.assign(part, { reason, refusals });
    mergeParts(part.children, children);
  }
  return into;
}

/** A line for each outermost part of an input's schema that no accepted input had. */
export function listRefusedParts(part: InputPart, path: string, minRefusals: number): string[] {
  if (!part.isAccepted) return part.refusals < minRefusals ? [] : [`\n  ${path}: ${part.reason}`];
  return [...part.children].flatMap(([step, child]) => listRefusedParts(child, path + step, minRefusals));
}
