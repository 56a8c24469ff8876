/**
 * A command that is reused from an earlier version declares that version's state, and TypeScript then infers the older type for the whole
 * machine. These types add the fields that `initial` has beyond it. The declared type still counts, because `[]` or `null` in `initial`
 * tells less.
 */

type KeysOf<T> = T extends unknown ? keyof T : never;

/** The fixed names of an object's fields. Dictionaries, `any` and built-in objects have none. */
type FieldsOf<T> = T extends ArrayBufferView | ReadonlySet<unknown> | ReadonlyMap<unknown, unknown> | readonly unknown[]
  ? never
  : T extends object
    ? number extends keyof T
      ? never
      : keyof T
    : never;

/** The fixed names of the fields of an object, or of the items of a `Map` or an array. */
type InnerFieldsOf<T> = T extends ReadonlyMap<unknown, infer Item> | readonly (infer Item)[]
  ? FieldsOf<Item>
  : FieldsOf<T>;

/** The fields that `Initial` has beyond `State`, or whose objects have such a field. */
type NewKeys<State, Initial> = {
  [Key in keyof Initial]-?: Key extends keyof State
    ? [InnerFieldsOf<State[Key]>] extends [never]
      ? never
      : [InnerFieldsOf<Initial[Key]>] extends [InnerFieldsOf<State[Key]>]
        ? never
        : Key
    : Key extends KeysOf<State>
      ? never
      : Key;
}[keyof Initial] &
  FieldsOf<Initial>;

/** The state of a machine. It is exported so that the compiler can name it in the declaration of an exported machine. */
export type WithNewFields<State, Initial> = ([State] extends [Initial]
  ? unknown
  : [NewKeys<State, Initial>] extends [never]
    ? unknown
    : Pick<Initial, NewKeys<State, Initial>>) &
  State;
