/** TypeScript that compiled against earlier releases compiles against the installed package, with declarations. */

import { spawnSync } from "node:child_process";
import { cpSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { declarationsOf } from "../../../host/wasm-machine/compiler/bindings.js";
import type { Call } from "../../../host/wasm-machine/schema.js";
import { EXAMPLE_TIMEOUT, makeProject, ROOT } from "../../support/processes/example.js";

const MODE = { name: "Mode", members: { Off: 0, On: 1 } };
const CALLS: Call[] = [
  { name: "mode", kind: "query", parameters: [], results: [{ name: "", type: "i32", enum: MODE }] },
];

const versions = (entry: string) => `
  import { defineMachine, type InputSchema, startReplica } from "${entry}";
  export interface Bank { total: number }
  declare const amount: InputSchema<string, number>;
  const deposit = (state: Bank, amount: number) => (state.total += amount);
  export const v1 = defineMachine({ name: "bank", initial: () => ({ total: 0 }), commands: { deposit } });
  export const v2 = defineMachine({
    name: "bank", version: 2, previous: v1, migrate: (old) => ({ ...old, fees: 0, note: "" }),
    initial: () => ({ total: 0, fees: 0, note: "" }), inputs: { deposit: amount },
    commands: { deposit, collect: (state) => ++state.fees }, queries: { all: (state) => state },
  });
  export const replica = await startReplica(v2);
  export const holding = <T,>(value: T) => defineMachine({ name: "box", initial: () => ({ value }), commands: {} });`;
const CALLER = `
  import { loadMachine, startReplica } from "metalraft";
  import { type Lamp, Mode } from "./numbers.js";
  const mode = await (await startReplica(await loadMachine<Lamp>(""))).queries.mode();
  export const declared: Mode = mode;`;

const FILES = {
  "index.mts": versions("metalraft"),
  "replica.mts": versions("metalraft/replica"),
  "numbers.d.ts": declarationsOf("lamp", CALLS),
  "numbers.mts": `${CALLER} enum Own { Off, On } export const tests = [mode === Own.On, mode === 3];`,
  "token.mts": `
    import { connect } from "metalraft/client";
    import type { ServeReplicaOptions } from "metalraft/server";
    export const open = ({ token }: ServeReplicaOptions) => connect("/api", { token });`,
};

it("exported versions, callers of a machine with enums, and a server's token", { timeout: EXAMPLE_TIMEOUT }, () => {
  const directory = join(makeProject({ "@types/node": join(ROOT, "node_modules/@types/node") }), "application");
  // A copy, because the compiler could name any file that it reaches through a link.
  const filter = (path: string) => /\.(d\.ts|json)$/.test(path) || statSync(path).isDirectory();
  for (const part of ["package.json", "dist/host"])
    cpSync(join(ROOT, part), join(directory, "node_modules/metalraft", part), { recursive: true, filter });
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(directory, name), text);
  const flags = "--strict --declaration --skipLibCheck --outDir out --module nodenext --lib es2023 --types node".split(
    " ",
  );
  const args = [join(ROOT, "node_modules/typescript/bin/tsc"), ...flags, ...Object.keys(FILES)];
  expect(spawnSync(process.execPath, args, { cwd: directory, encoding: "utf8" })).toMatchObject({
    status: 0,
    stdout: "",
  });
});
