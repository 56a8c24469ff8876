/** The types of an explanation, which answers "why?". */

/** The possible questions about a node at a position. */
export type Topic =
  | "role"
  | "vote"
  /** Why the node considers its latest committed entry committed. */
  | "commit"
  | { readonly entry: number };

/** One link of a chain: an event and its position. */
export interface Cause {
  readonly position: number;
  readonly text: string;
}

export interface Explanation {
  readonly question: string;
  /** The chain of events in the order in which they happened. The last one is what was asked about. */
  readonly causes: readonly Cause[];
}
