/** The compiler's types in the schema's terms. */

import type { Node, Type } from "assemblyscript";
import { isScalar, MAX_TEXT_BYTES, type Scalar, type Text } from "../schema.js";
import type { Compiler } from "./assemblyscript.js";
import { enumIn } from "./enums.js";
import { errorAt, tagOf } from "./syntax.js";

/** The bound of a text without `@maxBytes`. */
const DEFAULT_TEXT_BYTES = 32;

export interface RecordField {
  readonly name: string;
  readonly type: Type;
  readonly offset: number;
  readonly identifier: Node;
  /** The compiler's name for the field's enum, if it has one. */
  readonly enumId: string | undefined;
}

/** A type as the source writes it. */
export const nameOf = (type: Type) => type.toString().replace(/[^<>,]*\//g, "");

export function scalarOf(type: Type): Scalar | undefined {
  const name = type.toString().replace(/^([iu])size$/, "$132");
  return isScalar(name) ? name : undefined;
}

export const isText = (type: Type) => type.toString() === "~lib/string/String";

/** Whether a type is an `Array`, a `StaticArray` or a typed array. */
export const isArray = (type: Type) => /^~lib\/(static|typed)?array\//.test(type.toString());

/** The type of a text that is declared under a name. */
export function boundedText(identifier: Node): Text {
  const bytes = Number(tagOf(identifier, "maxBytes") ?? DEFAULT_TEXT_BYTES);
  if (bytes >= 1 && bytes <= MAX_TEXT_BYTES) return `text${bytes}`;
  throw errorAt(identifier, `@maxBytes takes a number from 1 to ${MAX_TEXT_BYTES}`);
}

/** The fields of one of the user's classes, or of `previous`; undefined for any other type. */
export function fieldsOf(compiler: Compiler, type: Type): RecordField[] | undefined {
  const record = type.getClass();
  if (record === null || record.isInterface || type.isNullableReference) return undefined;
  if (!compiler.isUserFile(record.file.source) && record.parent.name !== "previous") return undefined;
  return [...(record.members?.values() ?? [])].flatMap((member) => {
    const field = member instanceof compiler.frontend.PropertyPrototype ? member.instance : null;
    if (!field?.isField) return [];
    const identifier = field.prototype.fieldDeclaration?.name ?? field.identifierNode;
    const enumId = enumIn(compiler, field.prototype.fieldDeclaration?.type, field.prototype);
    return [{ name: field.name, type: field.type, offset: field.memoryOffset, identifier, enumId }];
  });
}
