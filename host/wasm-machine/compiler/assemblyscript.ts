/** Runs the AssemblyScript compiler, which only those who build machines have to install. */

import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type * as Frontend from "assemblyscript";
import type * as Asc from "assemblyscript/asc";
import type Binaryen from "assemblyscript/binaryen";
import { createRequire } from "../../base/create-require.js";
import { decodeText, TextError } from "../../base/text.js";
import { At, MachineFileError } from "../layout.js";

const LIBRARY = "firmware/wasm/assembly";
/** The package's root, as seen from the bundled command, from the sources, and from dist/. */
const PACKAGE_ROOTS = ["../../", "../../../", "../../../../"];
/** The compiler's first file, which exists only in memory. */
const ENTRY = "metalraft-entry";
const OPTIONS = ["-O3", "--runtime", "stub", "--use", "abort=", "--initialMemory", "1", "--noColors"];
const INSTALL = "run npm install --save-dev assemblyscript@0.28";

/** The compiler's name for the directory of "metalraft/machine". */
export const LIBRARY_PATH = "~lib/metalraft/";

export interface Pass {
  /** The text of the first file. */
  readonly entry: string;
  readonly options?: readonly string[];
  /** The address of the static data. */
  readonly memoryBase?: number;
  /** The members of the namespace `previous`. */
  readonly previous?: string;
  /** Text to append to the user's files, by their paths. */
  readonly appended?: ReadonlyMap<string, string>;
  readonly afterParse?: (parser: Frontend.Parser) => void;
}

/** A program after compilation, and before optimization. */
export interface Compiled {
  readonly program: Frontend.Program;
  readonly module: Binaryen.Module;
  /** The module's globals at the time of the call, in their order. */
  globals(): Binaryen.GlobalInfo[];
  /** The names of the functions that the module defines, in their order. */
  functionNames(): string[];
}

/** @throws {MachineFileError} if the file is not text */
function readSource(path: string): string | null {
  if (!existsSync(path)) return null;
  try {
    return decodeText(readFileSync(path), basename(path));
  } catch (error) {
    throw error instanceof TextError ? new MachineFileError(error.message) : error;
  }
}

function readLibrary(name: string): string | null {
  const paths = PACKAGE_ROOTS.map((root) => fileURLToPath(new URL(`${root}${LIBRARY}/${name}`, import.meta.url)));
  return readSource(paths.find((path) => existsSync(path)) ?? join(LIBRARY, name));
}

/** The compiler for one source. */
export class Compiler {
  private constructor(
    private readonly source: string,
    private readonly asc: typeof Asc,
    readonly frontend: typeof Frontend,
  ) {}

  /**
   * Loads the compiler of the source's project, or else the one beside this package.
   * @throws {MachineFileError}
   */
  static async for(file: string): Promise<Compiler> {
    const source = resolve(file);
    if (!source.endsWith(".ts"))
      throw new MachineFileError("a machine's source is AssemblyScript, in a file that ends with .ts");
    if (!existsSync(source)) throw new MachineFileError("there is no such file");
    const directory = [source, fileURLToPath(import.meta.url)]
      .flatMap((from) => createRequire(from).resolve.paths("assemblyscript") ?? [])
      .map((modules) => join(modules, "assemblyscript/dist"))
      .find((path) => existsSync(join(path, "asc.js")));
    if (directory === undefined) throw new MachineFileError(`the compiler is not installed: ${INSTALL}`);
    const load = (name: string) => import(pathToFileURL(join(directory, name)).href);
    return new Compiler(source, await load("asc.js"), await load("assemblyscript.js"));
  }

  /** The compiler's name for the source. */
  get mainPath(): string {
    return basename(this.source, ".ts");
  }

  /** The source as the first file imports it, in quotes. */
  get mainImport(): string {
    return JSON.stringify(`./${this.mainPath}`);
  }

  /**
   * Looks up a member of one of the compiler's enums. They are declared as constant, so TypeScript does not read them
   * at run time.
   */
  enumValue(name: "CommonFlags" | "DiagnosticCategory" | "SourceKind", member: string): number {
    return Reflect.get(this.frontend, name as string)[member];
  }

  /** Whether a file is the source, or one that it imports from its project or from a package. */
  isUserFile({ internalPath }: Frontend.Source): boolean {
    const isStandard =
      internalPath.startsWith("~lib/") && Object.hasOwn(this.asc.libraryFiles, internalPath.slice("~lib/".length));
    return !isStandard && ![ENTRY, "~lib/native"].includes(internalPath) && !internalPath.startsWith(LIBRARY_PATH);
  }

  /** Parses the source and declares its elements. It compiles nothing. */
  async parse(): Promise<Frontend.Program> {
    let parsed: Frontend.Program | undefined;
    const failure = await this.#run(
      { entry: `import ${this.mainImport};` },
      {
        afterInitialize: (program: Frontend.Program) => {
          if (program.diagnostics.some(({ category }) => category === this.enumValue("DiagnosticCategory", "Error")))
            return;
          parsed = program;
          throw new Error("the compiler has no other way to stop here");
        },
      },
    );
    if (parsed === undefined) throw failure;
    return parsed;
  }

  /**
   * @param inspect may change the module before it is optimized
   * @throws {MachineFileError} with the compiler's messages
   */
  async compile<Found>(pass: Pass, inspect: (compiled: Compiled) => Found) {
    let inspected: { compiled: Compiled; found: Found } | undefined;
    let output: { bytes: Uint8Array; globalNames: string[]; found: Found } | undefined;
    // The compiler gives these two fields to a transform that is a class.
    class Transform {
      declare program: Frontend.Program;
      declare binaryen: typeof Binaryen;
      afterParse = pass.afterParse;
      afterCompile(module: Binaryen.Module) {
        const globals = () =>
          Array.from({ length: module.getNumGlobals() }, (_, at) =>
            this.binaryen.getGlobalInfo(module.getGlobalByIndex(at)),
          );
        const functionNames = () =>
          Array.from({ length: module.getNumFunctions() }, (_, at) =>
            this.binaryen.getFunctionInfo(module.getFunctionByIndex(at)),
          ).flatMap(({ body, name }) => (body === 0 ? [] : [name]));
        const compiled = { program: this.program, module, globals, functionNames };
        inspected = { compiled, found: inspect(compiled) };
      }
    }
    const failure = await this.#run(pass, Transform, (bytes) => {
      output = inspected && {
        bytes,
        found: inspected.found,
        globalNames: inspected.compiled.globals().map(({ name }) => name),
      };
    });
    if (output === undefined) throw failure;
    return output;
  }

  /**
   * Runs the compiler once.
   * @returns the error to throw if there was no output
   */
  async #run(pass: Pass, transform: object, onModule?: (bytes: Uint8Array) => void): Promise<MachineFileError> {
    const { memoryBase = At.STATE, options = [] } = pass;
    const files = [`${ENTRY}.ts`, "--baseDir", dirname(this.source), "--outFile", "machine.wasm"];
    const { error, stderr } = await this.asc.main([...files, ...OPTIONS, "--memoryBase", `${memoryBase}`, ...options], {
      readFile: (name, base) => this.#readFile(pass, resolve(base, name)),
      writeFile: (name, content) => {
        if (name.endsWith(".wasm")) onModule?.(content as Uint8Array);
      },
      listFiles: () => [],
      transforms: [transform as Asc.Transform],
    });
    if (error instanceof MachineFileError) return error;
    return new MachineFileError(`it does not compile:\n${String(stderr).trim() || error?.message}`, { cause: error });
  }

  #readFile({ appended, entry, previous = "" }: Pass, path: string): string | null {
    const name = basename(path);
    if (name === `${ENTRY}.ts`) return entry;
    // The project's own settings for AssemblyScript are for other programs.
    if (name === "asconfig.json") return null;
    const text = readSource(path);
    if (text !== null) return text + (appended?.get(relative(dirname(this.source), path).replaceAll("\\", "/")) ?? "");
    if (basename(dirname(path)) !== "metalraft") return null;
    return name === "machine.ts"
      ? `${readLibrary(name)}\nexport namespace previous {\n${previous}\n}`
      : readLibrary(name);
  }
}
