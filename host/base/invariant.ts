/** Assertions of the host. They guard against bugs: no input may make one fail. */

export function invariant(holds: boolean, statement: string): asserts holds {
  if (!holds) throw new Error(`metalraft has a bug, please report it: it must hold that ${statement}`);
}
