/** What a message consists of, as the encodings need it: one table for the binary form and for JSON. */

/** `id` and `uid` are 64-bit numbers that use all of their bits: a bigint. */
export type FieldKind = "bytes" | "string" | "bool" | "int64" | "uint64" | "uint32" | "id" | "uid" | "enum" | "message";

export interface Field {
  readonly number: number;
  /** The property of the message; also a name in JSON. */
  readonly name: string;
  /** The name in the .proto file; also a name in JSON. */
  readonly original: string;
  readonly kind: FieldKind;
  readonly repeated?: true;
  /** At most one field of the same group is set. */
  readonly oneof?: string;
  /** Of an enum. */
  readonly values?: Readonly<Record<string, number>>;
  /** Of a message; called late, because messages contain each other. */
  readonly type?: () => MessageType<unknown>;
}

export interface MessageType<Message> {
  readonly name: string;
  readonly fields: readonly Field[];
  readonly byNumber: ReadonlyMap<number, Field>;
  /** The message without any field set. Its lists are shared: a decoder puts its own in their place. */
  readonly empty: Message;
}

/** A message to be written: what is left out has the default, which is 0, false, empty or unset. */
export type Draft<Message> = Message extends Uint8Array | string | number | boolean | bigint | undefined
  ? Message
  : Message extends readonly (infer Item)[]
    ? readonly Draft<Item>[]
    : { readonly [Name in keyof Message]?: Draft<Message[Name]> | undefined };

const NO_BYTES = new Uint8Array(0);
const NO_ITEMS: readonly never[] = Object.freeze([]);
const DEFAULTS: Readonly<Record<FieldKind, unknown>> = {
  bytes: NO_BYTES,
  string: "",
  bool: false,
  int64: 0,
  uint64: 0,
  uint32: 0,
  id: 0n,
  uid: 0n,
  enum: 0,
  message: undefined,
};

export function defaultOf({ kind, oneof, repeated }: Field): unknown {
  if (repeated === true) return NO_ITEMS;
  return oneof === undefined ? DEFAULTS[kind] : undefined;
}

export function defineMessage<Message>(name: string, fields: readonly Field[]): MessageType<Message> {
  const empty = Object.fromEntries(fields.map((field) => [field.name, defaultOf(field)]));
  return { name, fields, byNumber: new Map(fields.map((field) => [field.number, field])), empty: empty as Message };
}

/** Whether a reader assumes this value of a field that is not there. */
export function isDefault(value: unknown): boolean {
  if (typeof value === "object") return value instanceof Uint8Array && value.length === 0;
  return value === 0 || value === false || value === 0n || value === "";
}
