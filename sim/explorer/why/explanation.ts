/** The types of an explanation, which answers "why?". */

/** The possible questions about a node at a position. */
export type Topic =
  | "role"
  | "vote"
  /** The latest entry that it holds to be committed. */
  | "commit"
  | { readonly entry: number };

/** One link of a chain: an event and its position. */
export interface Cause {
  readonly position: number;
  readonly text: string;
}

export interface Explanation {
  readonly question: string;
  /** In the order in which it happened; the last one is what was asked about. */
  readonly causes: readonly Cause[];
}
