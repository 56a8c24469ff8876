/** The build of the explorer's page: static files that work from any address, and load nothing from elsewhere. */

import { fileURLToPath } from "node:url";
import { defineConfig, type Plugin } from "vite";
import { writeNotices } from "../../host/tools/package/notices.mjs";

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));

/** A plugin that replaces the Node modules that the page needs with stand-ins, and fails the build on others. */
function withoutNode(): Plugin {
  return {
    name: "without-node",
    enforce: "pre",
    resolveId(id, importer) {
      if (id === "node:crypto") return here("browser-crypto.ts");
      if (id.endsWith("/base/system.js")) return here("../../host/base/portable-system.ts");
      if (id.startsWith("node:")) this.error(`the page reaches ${id}, from ${importer}`);
      return undefined;
    },
  };
}

const OUTPUT = here("../../build/explorer");
/** The files in the page and in its workers. */
const inputs: string[] = [];

const listInputs: Plugin = {
  name: "list-inputs",
  generateBundle() {
    // The id of a virtual module begins with a zero byte.
    inputs.push(...[...this.getModuleIds()].filter((id) => !id.startsWith("\0")));
  },
};
const notices: Plugin = { name: "notices", writeBundle: () => writeNotices(OUTPUT, inputs) };

export default defineConfig({
  root: here("page"),
  base: "./",
  publicDir: false,
  plugins: [withoutNode(), listInputs, notices],
  esbuild: { jsx: "automatic", jsxImportSource: "preact" },
  worker: { format: "es", plugins: () => [withoutNode(), listInputs] },
  build: { outDir: OUTPUT, emptyOutDir: true, target: "es2022", reportCompressedSize: false },
  server: { fs: { allow: [here("../..")] } },
});
