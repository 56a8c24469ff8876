/** The world sees a replica's steps and decisions by wrapping its methods, so the product needs no hooks. */

/** Calls a listener before each call of an object's method. */
export function before<Name extends string, Parameters extends unknown[]>(
  object: Record<Name, (...parameters: never[]) => unknown>,
  name: Name,
  listener: (...parameters: Parameters) => unknown,
): void {
  const method = object[name];
  object[name] = (...parameters) => {
    listener(...(parameters as unknown[] as Parameters));
    return method.apply(object, parameters);
  };
}
