/** A rule that a run has broken, with the text that explains it. */
export interface Finding {
  readonly rule: string;
  /** One sentence that names the call, then indented lines with the details. */
  readonly text: string;
}
