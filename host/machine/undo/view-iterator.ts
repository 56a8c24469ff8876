/** The base of the views' iterators. Like the engine's own, and unlike a generator, they outlast a loop's `break`. */
export abstract class ViewIterator {
  abstract next(): IteratorResult<unknown>;
}

// This gives it `Symbol.iterator`, and helpers such as `map` where the runtime has them.
Object.setPrototypeOf(ViewIterator.prototype, Object.getPrototypeOf(Object.getPrototypeOf([].values())));
