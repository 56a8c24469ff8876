/**
 * Translates a module to one file of C for the firmware's compiled engine (firmware/engine/wasm2c.c). The build runs it:
 *
 *   node host/tools/firmware/firmware-wasm2c.mjs MODULE.wasm SYMBOL OUTPUT.c [PREVIOUS.c]
 *
 * PREVIOUS.c gets the previous machine of a file that has one, and is empty otherwise.
 *
 * The pinned wasm2c of the package `wabt` does the translation. Its accesses to memory add and compare in 64 bits, which is slow on
 * a microcontroller, so they are replaced with the macros of firmware/engine/wasm-rt.h. An access that is left over is an error.
 */

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmdirSync, unlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

/** The copy of wasm2c that the npm package ships beside this file, for `machine build --component`. */
const WASM2C = fileURLToPath(new URL("../../../build/packages/wasm2c.cjs", import.meta.url));
const MEMORY = "&instance->w2c_memory";
const ACCESS = String.raw`i(32|64)_(load|store)(8|16|32)?(?:_([su]))?\(${MEMORY}, \(u64\)\((\w+)\)(?: \+ (\d+)u?)?(?:, (\w+))?\)`;
/** A function of the module: its head with its locals, and its statements. */
const FUNCTION = /^ {2}FUNC_PROLOGUE;\n([\s\S]*?)^}/gm;

/**
 * Translates a module to C with wasm2c.
 * @param {Uint8Array} bytes
 * @param {string} name The module's name in C.
 * @returns {{ header: string, source: string }}
 */
function runWasm2c(bytes, name) {
  const directory = mkdtempSync(join(tmpdir(), "metalraft-wasm2c-"));
  try {
    const file = join(directory, "module.wasm");
    writeFileSync(file, bytes);
    execFileSync(process.execPath, [WASM2C, file, "-n", name, "-o", join(directory, "module.c")], { stdio: "inherit" });
    return {
      header: readFileSync(join(directory, "module.h"), "utf8"),
      source: readFileSync(join(directory, "module.c"), "utf8").replace('#include "module.h"', ""),
    };
  } finally {
    for (const made of readdirSync(directory)) unlinkSync(join(directory, made));
    rmdirSync(directory);
  }
}

/**
 * Replaces wasm2c's accesses to memory with the firmware's macros.
 * @param {string} statements The body of a function, after its prologue.
 */
function rewriteFunction(statements) {
  const rewritten = statements
    .replaceAll(new RegExp(ACCESS, "g"), (_, width, kind, bits = width, sign = "u", address, offset = 0, value) => {
      const cell = `MR_MEMORY(${sign}${bits}, ${address}, ${offset}u)`;
      return kind === "store" ? `${cell} = (u${bits})${value}` : `(u${width})(${sign}${width})${cell}`;
    })
    .replaceAll(`memory_copy(${MEMORY}, ${MEMORY}, `, "MR_COPY(")
    .replaceAll(`memory_fill(${MEMORY}, `, "MR_FILL(");
  const left = /^.*(w2c_memory|CALL_INDIRECT).*$/m.exec(rewritten);
  if (left !== null) throw new Error(`the compiled engine does not have this instruction: ${left[0].trim()}`);
  return `  ${/\(instance[,)]|\(instance->Z_/.test(rewritten) ? "MR_PROLOGUE" : "MR_LEAF_PROLOGUE"};\n${rewritten}}`;
}

/**
 * The module's entry in the engine's list: firmware/engine/compiled.h.
 * @param {string} name
 * @param {string} header
 * @param {string} source
 * @param {Uint8Array} sha256
 * @param {string} [previous] The previous machine's name in C.
 */
function describeModule(name, header, source, sha256, previous) {
  const dataBytes = /w2c___heap_base = (\d+)u;/.exec(source)?.[1];
  if (dataBytes === undefined) throw new Error("the module exports no __heap_base");
  const exported = [...header.matchAll(new RegExp(String.raw`^(u32|void) Z_${name}Z_(\w+)\((.*)\);$`, "gm"))];
  const calls = exported.map(([, type, id, parameters = ""]) => {
    const words = parameters.split(", ").map((_, at) => (at === 0 ? "&state" : `words[${at - 1}]`));
    const call = `Z_${name}Z_${id}(${words.join(", ")})`;
    return `static u32 call_${id}(const u32 *words) { return ${type === "void" ? `${call}, 0` : call}; }`;
  });
  const importModules = header.match(/^struct Z_\w+_instance_t;$/gm) ?? [];
  return `
static Z_${name}_instance_t state;
${calls.join("\n")}
static const mr_compiled_export exports[] = {${exported.map(([, , id]) => `{"${id}", call_${id}}, `).join("")}{0, 0}};
static void instantiate(mr_instance *owner) {
  state.w2c_memory = (wasm_rt_memory_t){owner->memory, owner->memory_bytes};
  Z_${name}_instantiate(&state${", (void *)owner".repeat(importModules.length)});
}
${previous ? `extern const mr_compiled_module ${previous};` : ""}
const mr_compiled_module ${name} = {{${[...sha256]}}, ${dataBytes}, instantiate, exports, ${previous ? `&${previous}` : 0}};
`;
}

/**
 * @param {Uint8Array<ArrayBuffer>} bytes
 * @param {string} name
 * @param {Uint8Array} sha256
 * @param {string} [previous]
 */
function translate(bytes, name, sha256, previous) {
  const { header, source } = runWasm2c(bytes, name);
  const imports = WebAssembly.Module.imports(new WebAssembly.Module(bytes));
  return [
    "/* Made by host/tools/firmware/firmware-wasm2c.mjs. */\n#undef NDEBUG\n#define NDEBUG",
    ...imports.map(({ module, name: id }) => `#define Z_${module}Z_${id} mr_import_${module}_${id}`),
    header,
    source.replaceAll(FUNCTION, (_, statements) => rewriteFunction(statements)),
    describeModule(name, header, source, sha256, previous),
  ].join("\n");
}

/**
 * The SHA-256 of an intact machine file without its notes, like `identityOf` of host/wasm-machine/file.ts.
 * @param {Uint8Array<ArrayBuffer>} bytes
 */
function identityOf(bytes) {
  const section = "metalraft.notes";
  const [notes] = WebAssembly.Module.customSections(new WebAssembly.Module(bytes), section);
  const hash = createHash("sha256");
  if (notes === undefined) return hash.update(bytes).digest();
  // | 0 | size in LEB128 | length of the name | name | content |
  const body = Buffer.concat([Buffer.of(section.length), Buffer.from(section), Buffer.from(notes)]);
  const at = Buffer.from(bytes).indexOf(body);
  const start = at - 1 - Math.ceil(body.length.toString(2).length / 7);
  return hash
    .update(bytes.subarray(0, start))
    .update(bytes.subarray(at + body.length))
    .digest();
}

const [file, name, output, previousOutput] = process.argv.slice(2);
if (file === undefined || name === undefined || output === undefined) {
  throw new Error("usage: firmware-wasm2c.mjs MODULE.wasm SYMBOL OUTPUT.c [PREVIOUS.c]");
}
const bytes = Uint8Array.from(readFileSync(file));
// | SHA-256 | module |
const [older] = WebAssembly.Module.customSections(new WebAssembly.Module(bytes), "metalraft.previous");
const olderName = `${name}_previous`;
writeFileSync(output, translate(bytes, name, identityOf(bytes), older && olderName));
const olderSource = older ? translate(new Uint8Array(older, 32), olderName, new Uint8Array(older, 0, 32)) : "";
if (previousOutput !== undefined) writeFileSync(previousOutput, olderSource);
else if (older) throw new Error(`${file} has a previous machine: name a second output for it`);
