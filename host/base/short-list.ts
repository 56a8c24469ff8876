/** A list for a message: the first `max` items, and the number of the others. */
export function shortList(items: readonly (string | number)[], separator: string, max: number): string {
  const more = items.length > max ? `${separator}and ${items.length - max} more` : "";
  return items.slice(0, max).join(separator) + more;
}
