/** The result of one check on a mutant. */
export interface Finding {
  readonly ms: number;
  /** Undecided: the check timed out, or gave no verdict. That does not count as caught. */
  readonly outcome: "caught" | "nothing" | "undecided";
  /** The test, or the rule, that noticed; or why it is undecided. Empty for nothing. */
  readonly by: string;
  /** The test that failed, if one did. */
  readonly test?: { readonly file: string; readonly title: string };
}
