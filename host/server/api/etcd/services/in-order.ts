/** A concurrent map over an async iterable, with its results in the order of the items. */

/** @param max the maximum number of `act` calls in flight; further items wait */
export async function* inOrder<Item, Result>(
  items: AsyncIterable<Item>,
  max: number,
  act: (item: Item) => Promise<Result>,
): AsyncGenerator<Result> {
  const iterator = items[Symbol.asyncIterator]();
  const nextItem = () => handled(iterator.next().then((item) => ({ item })));
  const running: Promise<{ readonly result: Result }>[] = [];
  let coming: ReturnType<typeof nextItem> | undefined = nextItem();
  for (;;) {
    const awaited = [...(coming === undefined || running.length === max ? [] : [coming]), ...running.slice(0, 1)];
    if (awaited.length === 0) return;
    const first = await Promise.race(awaited);
    if ("result" in first) {
      void running.shift();
      yield first.result;
    } else if (first.item.done === true) {
      coming = undefined;
    } else {
      running.push(handled(act(first.item.value).then((result) => ({ result }))));
      coming = nextItem();
    }
  }
}

/** Marks a promise as handled, so that it may reject before it is awaited. The `await` still throws. */
function handled<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => undefined);
  return promise;
}
