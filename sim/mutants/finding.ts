/** The result of one check on a mutant. */
export interface Finding {
  readonly ms: number;
  /** The check's verdict. "undecided" means that it timed out or gave none, which does not count as caught. */
  readonly outcome: "caught" | "nothing" | "undecided";
  /** The test or the rule that caught the mutant, or why the check is undecided. Empty if nothing was found. */
  readonly by: string;
  /** The test that failed, if one did. */
  readonly test?: { readonly file: string; readonly title: string };
}
