/** A broken rule. */
export interface Finding {
  readonly rule: string;
  /** One sentence that names the call, then indented lines with the details. */
  readonly text: string;
}
