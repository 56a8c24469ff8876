/** A short way to write the machines of this directory. Each has one bug, and a repaired twin. */

import { createRequire } from "node:module";
import { resolve } from "node:path";
import * as v from "valibot";
import { defineDurableMachine, defineMachine, type Machine, sqliteStore } from "../../../../host/index.js";

/** From the working directory, because tests load this file as a source, and the benchmark from dist/. */
export const SQLITE_DRIVER = resolve("build/runtimes/node_modules/better-sqlite3");

export interface Subject {
  readonly machine: Machine;
  holds(state: unknown): boolean;
}

export type Twins = Readonly<Record<string, (hasBug: boolean) => Subject>>;

/** Every column counts as a number, which is all that the handlers compute with. */
type Row = Record<string, number>;

export interface Database {
  exec(sql: string): unknown;
  close(): unknown;
  prepare(sql: string): { get(...values: unknown[]): Row | undefined; run(...values: unknown[]): Row };
}

interface Context {
  readonly user: string;
  readonly now: number;
  readonly index: number;
  random(): number;
}

type Command<State> = readonly [v.GenericSchema, (state: State, input: never, context: Context) => unknown];
type Define<State> = <Fields extends v.ObjectEntries>(
  fields: Fields,
  run: (state: State, input: v.InferOutput<v.ObjectSchema<Fields, undefined>>, context: Context) => unknown,
) => Command<State>;
type Commands<State> = (command: Define<State>) => Record<string, Command<State>>;

export const text = v.pipe(v.string(), v.minLength(1), v.maxLength(80));
export const between = (min: number, max: number) => v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max));
export const id = between(1, Number.MAX_SAFE_INTEGER);

export function refuse(reason: string): never {
  throw new Error(reason);
}

export function openDatabase(file: string): Database {
  return new (createRequire(import.meta.url)(SQLITE_DRIVER))(file);
}

/** The first column of the first row. */
export function value(db: Database, sql: string, ...values: unknown[]): number | undefined {
  return Object.values(db.prepare(sql).get(...values) ?? {})[0];
}

export function insert(db: Database, sql: string, ...values: unknown[]): { id: number | undefined } {
  return { id: db.prepare(sql).run(...values)["lastInsertRowid"] };
}

/** @returns whether a row has changed */
export function change(db: Database, sql: string, ...values: unknown[]): boolean {
  return db.prepare(sql).run(...values)["changes"] !== 0;
}

function definitionOf<State>(list: Commands<State>) {
  const entries = Object.entries(list((fields, run) => [v.object(fields), run]));
  const commands = entries.map(([name, [, run]]) => [
    name,
    (state: State, input: never, context: Context & { caller?: { userId: string } }) =>
      run(state, input, { ...context, user: context.caller?.userId ?? refuse("please log in") }),
  ]);
  const inputs = Object.fromEntries(entries.map(([name, [schema]]) => [name, schema]));
  return { name: "planted", caller: v.object({ userId: text }), inputs, commands: Object.fromEntries(commands) };
}

export function inMemory<State>(
  initial: () => State,
  commands: Commands<State>,
  holds: (state: State) => boolean,
): Subject {
  return { machine: defineMachine({ ...definitionOf(commands), initial }) as unknown as Machine, holds };
}

/** @param breach a query that must find no row */
export function inSqlite(schema: string, commands: Commands<Database>, breach: string): Subject {
  const initial = (db: Database) => db.exec(schema);
  const machine = defineDurableMachine({
    ...definitionOf(commands),
    ...sqliteStore(openDatabase),
    atomic: true,
    initial,
  });
  return { machine: machine as unknown as Machine, holds: (db: Database) => db.prepare(breach).get() === undefined };
}
