/** An async generator queues `return()` behind a pending `next()`, which a live query may never resolve. */

/** Creates a generator whose `return()` and `throw()` first abort `left`, so that it can stop waiting. */
export function interruptible<T>(create: (left: AbortController) => AsyncGenerator<T, void>): AsyncGenerator<T, void> {
  const left = new AbortController();
  const generator = create(left);
  for (const method of ["return", "throw"] as const) {
    const finish = generator[method].bind(generator);
    generator[method] = (value: undefined) => {
      left.abort();
      return finish(value);
    };
  }
  return generator;
}
