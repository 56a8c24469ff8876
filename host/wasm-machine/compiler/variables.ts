/**
 * Finds the variables of a source in its initial memory. Each value in them keeps its address for the machine's life: so an upgrade is
 * a list of copies. In a typed machine, `settle` of firmware/wasm/assembly/runtime.ts sees to that, with the slots that are found here.
 */

import type { Global, Node, Program, Type } from "assemblyscript";
import { At, MAX_MEMORY_BYTES, MachineFileError } from "../layout.js";
import { maxBytesOf, type Shape } from "../schema.js";
import { type Compiler, LIBRARY_PATH } from "./assemblyscript.js";
import { errorAt, mayBeAssigned, tagOf } from "./syntax.js";
import type { TopLevel } from "./top-level.js";
import { boundedText, fieldsOf, isArray, isText, nameOf, scalarOf } from "./types.js";

/** The size of the header before an object, which has its class and its length. */
export const HEAD_BYTES = 8;
/** The fields of an `Array` or a typed array. Only the former has a length. */
const ViewAt = { DATA: 4, BYTES: 8, LENGTH: 12 } as const;
const POINTER_BYTES = 4;
const TYPES =
  "the state holds numbers, bool, string, fixed arrays and classes, and no null: keep an index in place of a reference";

/** An address, or the name of a global, which gets its address later. */
export type Place = number | string;

/** A reference in the state, and the fixed address, `home`, of its object. It mirrors the class Slot of runtime.ts. */
export interface Slot {
  readonly parent: number;
  readonly place: Place;
  readonly home: number;
  readonly minBytes: number;
  readonly maxBytes: number;
}

/** A value that is reached while a variable's fields and elements are walked. */
interface Site {
  readonly path: string;
  readonly type: Type;
  readonly identifier: Node;
  readonly place: Place;
  /** The number of the slot that refers to the enclosing object; 0 if there is none. */
  readonly parent: number;
  readonly isConstant: boolean;
  /** Collects the places of the variable's values. */
  readonly places: Place[];
}

/** @throws {MachineFileError} if a state that ends at this address is too large */
export function expectStateFits(end: number): void {
  if (end <= MAX_MEMORY_BYTES) return;
  throw new MachineFileError(
    `its state and its texts take ${end - At.STATE} bytes, and a board's snapshot holds ${MAX_MEMORY_BYTES - At.STATE}: make its arrays smaller`,
  );
}

export class InitialState {
  readonly memory: Buffer;
  readonly globals: Map<string, number | bigint>;
  /** The globals that only the top level sets. */
  readonly constants = new Set<string>();
  readonly variables: { readonly name: string; readonly shape: Shape; readonly places: readonly Place[] }[] = [];
  readonly slots: Slot[] = [];
  /** The end of the used memory. */
  end: number;
  /** The path of each object, by its address. */
  readonly #owners = new Map<number, string>();

  /** @throws {MachineFileError} if a typed machine has a variable that cannot keep its address */
  constructor(
    private readonly compiler: Compiler,
    program: Program,
    private readonly topLevel: TopLevel,
    private readonly isTyped: boolean,
  ) {
    this.memory = topLevel.memory;
    this.globals = new Map(topLevel.globals);
    this.end = topLevel.end;
    expectStateFits(this.end);
    const flag = (name: string) => compiler.enumValue("CommonFlags", name);
    for (const element of new Set(program.elementsByName.values())) {
      if (!(element instanceof compiler.frontend.Global && element.is(flag("Compiled")))) continue;
      const isPrevious = element.internalName.startsWith(`${LIBRARY_PATH}machine/previous.`);
      if (isPrevious || compiler.isUserFile(element.file.source)) this.#addVariable(element, element.is(flag("Const")));
    }
  }

  #addVariable(global: Global, isConstant: boolean): void {
    const { identifierNode: identifier, initializerNode, internalName: place, type } = global;
    // Without its file, so that a variable may move to another.
    const name = place.slice(global.file.internalName.length + 1);
    if (isConstant) this.constants.add(place);
    // An `@inline` constant is no global of the module.
    if (!this.globals.has(place)) this.globals.set(place, Number(global.constantIntegerValue));
    if (isConstant && tagOf(identifier, "constant") !== undefined) return;
    const isData = scalarOf(type) !== undefined && /\bmemory\.data\b/.test(initializerNode?.range.toString() ?? "");
    if (isConstant && !isData && (scalarOf(type) || isText(type) || type.getSignature())) return;
    // Interface 1 has no slots, but an object under a `let` that is never assigned needs none.
    const isObject = isData || !(scalarOf(type) || isText(type));
    const isFixed =
      isConstant || (!this.isTyped && isObject && !mayBeAssigned(this.compiler, global.program.sources, global.name));
    const site: Site = { path: name, type, identifier, place, parent: 0, isConstant: isFixed, places: [] };
    const shape = isData ? this.#data(site) : this.#visit(site);
    const isTaken = this.variables.some((variable) => variable.name === name);
    if (isTaken && this.isTyped)
      throw errorAt(identifier, `upgrades find a variable by its name, and two are named ${name}: rename one`);
    this.variables.push({ name: isTaken ? place : name, shape, places: site.places });
  }

  #read(place: Place): number {
    return typeof place === "string" ? Number(this.globals.get(place)) : this.memory.readUInt32LE(place);
  }

  #data({ isConstant, place, places }: Site): Shape {
    const data = this.topLevel.segments.get(this.#read(place));
    if (data === undefined || !isConstant) return { opaque: "address" };
    places.push(this.#read(place));
    return { data };
  }

  /**
   * Handles a value that cannot keep its address. A typed machine is refused. A machine of interface 1 may have such a
   * value, but an upgrade does not copy it.
   */
  #unsupported({ identifier, path, type }: Site, flaw = `has the type ${nameOf(type)}, but ${TYPES}`): Shape {
    if (this.isTyped) throw errorAt(identifier, `${path} ${flaw}`);
    return { opaque: nameOf(type) };
  }

  #visit(site: Site): Shape {
    const { isConstant, path, place, places, type } = site;
    const scalar = scalarOf(type);
    if (scalar !== undefined) {
      places.push(place);
      return scalar;
    }
    if (type.isNullableReference || !(this.isTyped || isConstant)) return this.#unsupported(site);
    if (isText(type)) return this.#text(site);
    const object = this.#read(place);
    if (object < At.STATE || object > this.end)
      return this.#unsupported(site, `has no value: assign new ${nameOf(type)}(...) to it at the top level`);
    const owner = this.#owners.get(object);
    if (owner !== undefined)
      return this.#unsupported(site, `is the same object as ${owner}: give each its own, or keep an index`);
    this.#owners.set(object, path);
    return isArray(type) ? this.#array(site, object) : this.#record(site, object);
  }

  /**
   * Records the slot of a reference that the machine may replace.
   * @param bytes of an object that may replace this one; 0 if none may
   * @returns the parent for the references in the object
   */
  #addSlot(
    { isConstant, parent, place }: Pick<Site, "isConstant" | "parent" | "place">,
    bytes: number,
    minBytes = bytes,
  ): number {
    if (isConstant || !this.isTyped) return 0;
    return this.slots.push({ parent, place, home: this.#read(place), minBytes, maxBytes: bytes });
  }

  /** Gives the text a home of its greatest length. A byte of UTF-8 makes at most one unit of UTF-16. */
  #text(site: Site): Shape {
    const { identifier, path, place, places, type } = site;
    const shape = boundedText(identifier);
    const capacity = 2 * maxBytesOf(shape);
    const initial = this.#read(place);
    const bytes = initial === 0 ? 0 : this.#read(initial - 4);
    if (bytes > capacity)
      throw errorAt(identifier, `${path} is longer than its bound: put /** @maxBytes ${bytes / 2} */ before it`);
    const home = this.end + HEAD_BYTES;
    this.end = home + Math.ceil(capacity / 8) * 8;
    expectStateFits(this.end);
    this.memory.writeUInt32LE(type.getClass()?.id ?? 0, home - HEAD_BYTES);
    this.memory.writeUInt32LE(bytes, home - 4);
    this.memory.copyWithin(home, initial, initial + bytes);
    if (typeof place === "string") this.globals.set(place, home);
    else this.memory.writeUInt32LE(home, place);
    this.#addSlot(site, capacity, 0);
    places.push(home - 4);
    return shape;
  }

  #record(site: Site, object: number): Shape {
    const fields = fieldsOf(this.compiler, site.type);
    if (fields === undefined) return this.#unsupported(site);
    if (this.isTyped && site.type.isManaged && this.#read(object - HEAD_BYTES) !== site.type.getClass()?.id)
      return this.#unsupported(site, `is of another class than ${nameOf(site.type)}: declare it with its own`);
    const parent = this.#addSlot(site, site.type.isManaged ? this.#read(object - 4) : 0);
    const shapes = fields.map(({ identifier, name, offset, type }) => [
      name,
      this.#visit({
        ...site,
        path: `${site.path}.${name}`,
        type,
        identifier,
        place: object + offset,
        parent,
        isConstant: false,
      }),
    ]);
    return { fields: Object.fromEntries(shapes) };
  }

  #array(site: Site, object: number): Shape {
    const type = site.type.getClass()?.getArrayValueType() as Type;
    const kind = site.type.getClass()?.prototype.name;
    const isInline = kind === "StaticArray";
    const data = isInline ? object : this.#read(object + ViewAt.DATA);
    const bytes = this.#read(isInline ? object - 4 : object + ViewAt.BYTES);
    const length = kind === "Array" ? this.#read(object + ViewAt.LENGTH) : bytes / type.byteSize;
    const parent = this.#addSlot(site, isInline ? bytes : 0);
    if (kind === "Array") {
      if (length === 0)
        return this.#unsupported(site, "is empty, and cannot grow: give it its length, as in new StaticArray<i32>(8)");
      for (const at of [ViewAt.DATA, ViewAt.LENGTH])
        this.#addSlot({ isConstant: false, parent: 0, place: object + at }, 0);
    }
    const scalar = scalarOf(type);
    if (scalar !== undefined) {
      site.places.push(data);
      return { element: scalar, length };
    }
    const shapes = Array.from({ length }, (_, at) =>
      this.#visit({
        ...site,
        path: `${site.path}[${at}]`,
        type,
        place: data + at * POINTER_BYTES,
        parent,
        isConstant: false,
      }),
    );
    const [element] = shapes;
    if (element !== undefined && new Set(shapes.map((shape) => JSON.stringify(shape))).size === 1)
      return { element, length };
    return this.#unsupported(site, "is empty, or has arrays of different lengths: give all the same length");
  }
}
