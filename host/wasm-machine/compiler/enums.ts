/** Finds the enums of a source. The compiler's types call each of them i32, so their names come from the syntax. */

import type { Element, Program, TypeNode } from "assemblyscript";
import type { Enum } from "../schema.js";
import type { Compiler } from "./assemblyscript.js";

/** The compiler's `ReportMode.Swallow`. */
const QUIETLY = 1;

/**
 * The compiler's name for the enum that a written type stands for, or that it has as its elements.
 * @param scope the element in whose declaration the type is written
 */
export function enumIn(compiler: Compiler, type: TypeNode | null | undefined, scope: Element): string | undefined {
  const { Enum, NamedTypeNode, TypeDefinition } = compiler.frontend;
  if (!(type instanceof NamedTypeNode)) return undefined;
  const element = scope.program.resolver.resolveTypeName(type.name, null, scope, QUIETLY);
  if (element instanceof Enum) return element.internalName;
  if (type.typeArguments?.length) return enumIn(compiler, type.typeArguments[0], scope);
  return element instanceof TypeDefinition ? enumIn(compiler, element.typeNode, element) : undefined;
}

/**
 * The enums of the user's files, by the compiler's names.
 * @param globals their values after the top level has run
 */
export function readEnums(
  compiler: Compiler,
  program: Program,
  globals: ReadonlyMap<string, number | bigint>,
): Map<string, Enum> {
  const { Enum, EnumValue } = compiler.frontend;
  const enums = new Map<string, Enum>();
  for (const element of program.elementsByName.values()) {
    if (!(element instanceof Enum && compiler.isUserFile(element.file.source)) || enums.has(element.internalName))
      continue;
    const members = [...(element.members?.values() ?? [])]
      .filter((member) => member instanceof EnumValue)
      .filter((member) => member.is(compiler.enumValue("CommonFlags", "Compiled")))
      // A member of a `const enum` is no global of the module.
      .map((member) => [member.name, Number(globals.get(member.internalName) ?? member.constantIntegerValue) | 0]);
    const isTaken = [...enums.values()].some(({ name }) => name === element.name);
    const name = isTaken ? element.internalName.replace(/\W/g, "_").replace(/^\d/, "_$&") : element.name;
    if (members.length > 0) enums.set(element.internalName, { name, members: Object.fromEntries(members) });
  }
  return enums;
}
