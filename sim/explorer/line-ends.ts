/**
 * Gives an edited text the line ends of the original, because a text area has "\n" for all of them. Undefined if the
 * original mixes line ends.
 */
export function withLineEndsOf(original: string, text: string): string | undefined {
  const [end = "\n", ...others] = new Set(original.match(/\r\n|\r|\n/g));
  return others.length > 0 ? undefined : text.replaceAll("\n", end);
}
