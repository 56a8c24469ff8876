/** Compares the members' states. Members that have applied the same entries must have the same digest. */

export interface MemberState {
  readonly id: number;
  readonly applied: number;
  readonly digest: string;
}

const distinct = <T>(values: readonly T[]) => [...new Set(values)];

export class StateComparison {
  /** The members that were compared when a difference was last seen, and the warning about it. */
  #difference: { readonly ids: readonly number[]; readonly warning: string } | undefined;

  /** @param onDifference receives the first warning about each difference */
  constructor(private readonly onDifference: (warning: string) => void) {}

  /** The warning stays until the members that differed agree, or have left. */
  get warning(): string | undefined {
    return this.#difference?.warning;
  }

  /**
   * @param members the ids of all members
   * @param states the states of those that have responded
   */
  compare(members: readonly number[], states: readonly MemberState[]): void {
    // Before the first entry, a member has the initial state of whichever version it was started with.
    const indexes = distinct(states.map(({ applied }) => applied)).filter((index) => index > 0);
    const suspects = this.#difference?.ids.filter((id) => members.includes(id)) ?? [];
    for (const index of indexes) {
      const peers = states.filter(({ applied }) => applied === index);
      const ids = peers.map(({ id }) => id);
      const groups = distinct(peers.map(({ digest }) => digest)).map((digest) =>
        peers.flatMap((peer) => (peer.digest === digest ? [peer.id] : [])).join(", "),
      );
      if (groups.length > 1) {
        const warning =
          `the members' states differ at index ${index}: ${groups.join(" against ")}. ` +
          "Replace a member that differs from the majority, and report this as a bug";
        if (this.#difference === undefined) this.onDifference(warning);
        this.#difference = { ids, warning };
        return;
      }
      if (suspects.every((id) => ids.includes(id))) this.#difference = undefined;
    }
  }
}
