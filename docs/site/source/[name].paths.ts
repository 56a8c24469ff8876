/** A page for each source file that the manual links to. The page of a directory shows all its files. */

import { statSync } from "node:fs";
import { join } from "node:path";
import { filesBelow } from "../../../host/tools/docs/files.mjs";
import { ROOT } from "../../../host/tools/process.mjs";
import { linkedSources, sourceName } from "../.vitepress/pages.js";

/** VitePress's syntax for including a file. Its highlighter knows neither `.mjs` nor TLA+. */
function shown(file: string): string {
  const [, language = "text"] = /\.m?(ts|js|json|yaml|py|c|sql|html|css)$/.exec(file) ?? [];
  return `<<< @/${file}{${language}}`;
}

function pageOf(path: string): string {
  const parts = statSync(join(ROOT, path)).isDirectory()
    ? filesBelow(path).flatMap((file) => [`## \`${file.slice(path.length + 1)}\``, shown(file)])
    : [shown(path)];
  return [`# \`${path}\``, ...parts].join("\n\n");
}

export default {
  paths: () => linkedSources().map((path) => ({ params: { name: sourceName(path) }, content: pageOf(path) })),
};
