/** Compiles a machine's source with AssemblyScript, which only those who build machines have to install. */

import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { DATA_END_EXPORT, instrument } from "./compiler/instrument.js";
import { At, MachineFileError } from "./layout.js";
import { verifyMachine } from "./verify.js";

const LIBRARY = "firmware/wasm/assembly/machine.ts";
/** From the sources or the bundled command, and from dist/. */
const PACKAGE_ROOTS = ["../../", "../../../"];
/** The compiler's first file, which exists only in memory. */
const ENTRY = "metalraft-entry.ts";
const OPTIONS = [
  "-O3",
  "--runtime",
  "stub",
  "--use",
  "abort=",
  "--initialMemory",
  "1",
  "--memoryBase",
  `${At.STATE}`,
  "--noColors",
];

/** The part of `assemblyscript/asc` that is used. */
interface Compiler {
  main(
    args: string[],
    hooks: {
      readFile(name: string, baseDirectory: string): string | null;
      writeFile(name: string, content: Uint8Array): void;
      listFiles(): string[];
    },
  ): Promise<{ error: Error | null; stderr: object }>;
}

/** The compiler of the source's project, or else the one beside this package. */
async function findCompiler(source: string): Promise<Compiler> {
  for (const from of [source, fileURLToPath(import.meta.url)]) {
    const directories = createRequire(from).resolve.paths("assemblyscript") ?? [];
    const file = directories
      .map((directory) => join(directory, "assemblyscript/dist/asc.js"))
      .find((path) => existsSync(path));
    if (file !== undefined) return import(pathToFileURL(file).href);
  }
  throw new MachineFileError("the compiler is not installed: run npm install --save-dev assemblyscript@0.28");
}

function readSource(path: string): string | null {
  if (!existsSync(path)) return null;
  const bytes = readFileSync(path);
  // As Windows' editors and shells may save it. The decoder drops a byte order mark.
  const encoding = { 255: "utf-16le", 254: "utf-16be" }[bytes[0] ?? 0] ?? "utf-8";
  return new TextDecoder(encoding).decode(bytes);
}

function readLibrary(): string | null {
  const paths = PACKAGE_ROOTS.map((root) => fileURLToPath(new URL(root + LIBRARY, import.meta.url)));
  return readSource(paths.find((path) => existsSync(path)) ?? LIBRARY);
}

/**
 * Compiles a source that exports `apply` and `query`, and returns the machine's file.
 * @throws {MachineFileError} with the compiler's messages, or with what no machine may have
 */
export async function compileMachine(file: string): Promise<Uint8Array> {
  const source = resolve(file);
  if (!source.endsWith(".ts"))
    throw new MachineFileError("a machine's source is AssemblyScript, in a file that ends with .ts");
  if (!existsSync(source)) throw new MachineFileError("there is no such file");
  const entry = `export { apply, query } from ${JSON.stringify(`./${basename(source, ".ts")}`)};
export function ${DATA_END_EXPORT}(): usize { return __heap_base; }`;
  let output: Uint8Array | undefined;
  const compiler = await findCompiler(source);
  const { error, stderr } = await compiler.main(
    [ENTRY, "--baseDir", dirname(source), "--outFile", "machine.wasm", ...OPTIONS],
    {
      readFile: (name, base) => {
        if (basename(name) === ENTRY) return entry;
        // The project's own settings for AssemblyScript are for other programs.
        if (basename(name) === "asconfig.json") return null;
        return /metalraft[\\/]machine\.ts$/.test(name) && !existsSync(resolve(base, name))
          ? readLibrary()
          : readSource(resolve(base, name));
      },
      writeFile: (name, content) => {
        if (name.endsWith(".wasm")) output = content;
      },
      listFiles: () => [],
    },
  );
  if (error !== null || output === undefined)
    throw new MachineFileError(`it does not compile:\n${String(stderr).trim() || error?.message}`);
  const bytes = instrument(output);
  verifyMachine(bytes);
  return bytes;
}
