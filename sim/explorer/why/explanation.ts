/** What a response to "why?" is made of. */

/** What may be asked about a node, as things stand at a position. */
export type Topic =
  | "role"
  | "vote"
  /** The latest entry that it holds to be committed. */
  | "commit"
  | { readonly entry: number };

/** One link of a chain: what happened, and where it can be looked at. */
export interface Cause {
  readonly position: number;
  readonly text: string;
}

export interface Explanation {
  readonly question: string;
  /** In the order in which it happened; the last one is what was asked about. */
  readonly causes: readonly Cause[];
}
