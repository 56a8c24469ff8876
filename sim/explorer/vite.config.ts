/** The build of the explorer's page: static files that work from any address, and load nothing from elsewhere. */

import { fileURLToPath } from "node:url";
import { defineConfig, type Plugin } from "vite";

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));

/** There is no Node in a browser: what the page needs of it has a stand-in, and anything else fails the build. */
function withoutNode(): Plugin {
  return {
    name: "without-node",
    enforce: "pre",
    resolveId(id, importer) {
      if (id === "node:crypto") return here("browser-crypto.ts");
      if (id.startsWith("node:")) this.error(`the page reaches ${id}, from ${importer}`);
      return undefined;
    },
  };
}

export default defineConfig({
  root: here("page"),
  base: "./",
  publicDir: false,
  plugins: [withoutNode()],
  esbuild: { jsx: "automatic", jsxImportSource: "preact" },
  worker: { format: "es", plugins: () => [withoutNode()] },
  build: { outDir: here("../../build/explorer"), emptyOutDir: true, target: "es2022", reportCompressedSize: false },
  server: { fs: { allow: [here("../..")] } },
});
