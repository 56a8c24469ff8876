/** Generates the types and descriptors of etcd's API from its .proto files, with `buf` and `protoc-gen-es`. */

import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmdirSync, unlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const SOURCES = "host/server/api/etcd/proto";
const GENERATED = "host/server/api/etcd/generated";
/** The generated code imports the library by the name of its package. Here it is bundled: see ../included.mjs. */
const LIBRARY = /"@bufbuild\/protobuf(\/\w+)?"/g;

/**
 * @param {string} root The project's directory.
 * @returns {Map<string, string>} The text of each generated file, by path.
 */
export function generatedMessages(root) {
  const out = mkdtempSync(join(tmpdir(), "metalraft-proto-"));
  const bin = (/** @type {string} */ name) => join(root, "node_modules/@bufbuild", name, "bin", name);
  const plugin = {
    local: [process.execPath, bin("protoc-gen-es")],
    out,
    opt: ["target=ts", "import_extension=js", "elide_plugin_version=true"],
  };
  const template = JSON.stringify({ version: "v2", plugins: [plugin] });
  try {
    execFileSync(process.execPath, [bin("buf"), "generate", "--template", template, SOURCES], { cwd: root });
    const textOf = (/** @type {string} */ file) => readFileSync(join(out, file), "utf8");
    return new Map(
      readdirSync(out).map((file) => [`${GENERATED}/${file}`, textOf(file).replace(LIBRARY, '"#included/protobuf"')]),
    );
  } finally {
    for (const file of readdirSync(out)) unlinkSync(join(out, file));
    rmdirSync(out);
  }
}
