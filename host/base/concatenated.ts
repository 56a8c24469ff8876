/** Several sequences as one. Unlike a generator, it closes all of them when its reader gives up, also those that have not begun. */
export function concatenated<Item>(...parts: readonly Iterable<Item>[]): IterableIterator<Item> {
  const left = parts.map((part) => part[Symbol.iterator]());
  const all: IterableIterator<Item> = {
    [Symbol.iterator]: () => all,
    next: () => {
      for (; left[0] !== undefined; left.shift()) {
        const next = left[0].next();
        if (next.done !== true) return next;
      }
      return { done: true, value: undefined };
    },
    return: () => {
      for (const part of left.splice(0)) part.return?.();
      return { done: true, value: undefined };
    },
  };
  return all;
}

/** The same sequence, whose first item is taken now. So a generator runs up to its first `yield` during this call. */
export function primed<Item>(items: Iterable<Item>): IterableIterator<Item> {
  const rest = concatenated(items);
  const first = rest.next();
  return first.done === true ? rest : concatenated([first.value], rest);
}
