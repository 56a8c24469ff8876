/** Arrays whose items are made on demand. A million objects would take much memory, and the garbage collector would pause to move them. */

/** An array with at most this many items is an ordinary one. */
const SHORT = 1000;

/** An array whose items are made when they are asked for. @param make gives an item, each time another one */
export function arrayOf<Item>(length: number, make: (index: number) => Item): readonly Item[] {
  const slice = (from = 0, to = length): Item[] => {
    const [first, end] = [from, to].map((at) => Math.min(length, at < 0 ? Math.max(0, length + at) : at)) as [
      number,
      number,
    ];
    return Array.from({ length: Math.max(0, end - first) }, (_, at) => make(first + at));
  };
  if (length <= SHORT) return slice();
  function* values(): Generator<Item> {
    for (let at = 0; at < length; at++) yield make(at);
  }
  const indexOf = (name: string | symbol): number => {
    const index = typeof name === "string" && /^\d+$/.test(name) ? Number(name) : -1;
    return index < length ? index : -1;
  };
  return new Proxy<Item[]>([], {
    get: (target, name) => {
      if (name === "length") return length;
      if (name === "slice") return slice;
      if (name === Symbol.iterator) return values;
      const index = indexOf(name);
      return index < 0 ? Reflect.get(target, name) : make(index);
    },
    has: (target, name) => indexOf(name) >= 0 || Reflect.has(target, name),
  });
}

/** Like `map`, for an array of any length. */
export function mapped<From, To>(list: readonly From[], make: (item: From) => To): readonly To[] {
  if (list.length <= SHORT) return list.map((item) => make(item));
  return arrayOf(list.length, (index) => make(list[index] as From));
}
