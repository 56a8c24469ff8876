/**
 * The manual as a site. It shows the Markdown where it lies, so all that differs from GitHub's rendering is decided
 * here.
 */

import { join } from "node:path";
import { slug } from "github-slugger";
import { defineConfig, type MarkdownRenderer, type Plugin } from "vitepress";
import { ROOT } from "../../../host/tools/process.mjs";
import { EXPLORER, sidebar, siteLink } from "./pages.js";

function likeGitHub(md: MarkdownRenderer): void {
  md.core.ruler.push("like-github", ({ env, tokens }) => {
    for (const token of tokens) {
      for (const child of token.children ?? []) {
        if (child.type === "link_open") child.attrSet("href", siteLink(env.relativePath, child.attrGet("href") ?? ""));
        if (child.attrGet("href")?.includes(EXPLORER)) child.attrSet("target", "_self");
        // Otherwise Vue would evaluate double braces.
        if (child.type === "code_inline") child.attrSet("v-pre", "");
      }
      if (token.type !== "fence" || token.info !== "mermaid") continue;
      token.type = "html_block";
      token.content = `<Diagram source="${md.utils.escapeHtml(token.content)}" />`;
    }
  });
}

/** All packages are ES modules already, and prebundling them would reload the open page on the first start. */
const noPrebundling: Plugin = {
  name: "no-prebundling",
  enforce: "post",
  config(config) {
    config.optimizeDeps = { ...config.optimizeDeps, include: [], noDiscovery: true };
  },
};

/** Reports and decisions repeat the manual's words, and would push its pages out of the results. */
const UNSEARCHED = /^(CHANGELOG|docs\/(adr|evidence)\/(?!README))/;

const base = process.env["SITE_BASE"] ?? "/";

export default defineConfig({
  title: "MetalRaft",
  description: "Replicated state for Node and microcontrollers, with Raft in one small WebAssembly module",
  base,
  head: [["link", { rel: "icon", href: `${base}icon.svg` }]],
  srcDir: ROOT,
  srcExclude: ["**/build/**", "**/managed_components/**", "coverage/**"],
  outDir: join(ROOT, "build/site"),
  cacheDir: join(ROOT, "docs/site/node_modules/.cache"),
  rewrites: { "README.md": "index.md" },
  // The links of the output are checked instead, with their anchors.
  ignoreDeadLinks: true,
  markdown: { anchor: { slugify: (heading) => slug(heading) }, attrs: { disable: true }, config: likeGitHub },
  themeConfig: {
    nav: [
      { text: "Tutorial", link: "/docs/guide/tutorial" },
      { text: "Manual", link: "/docs/README" },
      // With a target, the browser loads these itself. They are not pages of VitePress.
      { text: "API", link: "/reference/index.html", target: "_self" },
      { text: "Explorer", link: `/${EXPLORER}`, target: "_self" },
    ],
    sidebar: sidebar(),
    outline: [2, 3],
    search: {
      provider: "local",
      options: { _render: (text, env, md) => (UNSEARCHED.test(env.relativePath) ? "" : md.render(text, env)) },
    },
  },
  vite: {
    publicDir: join(ROOT, "build/site-public"),
    // Vite looks for packages beside the pages, which lie outside of this directory.
    // Unlike its main file, this build of Mermaid imports no CommonJS modules.
    resolve: { alias: { mermaid: join(ROOT, "docs/site/node_modules/mermaid/dist/mermaid.esm.min.mjs") } },
    plugins: [noPrebundling],
    server: { watch: { ignored: [join(ROOT, "{build,dist}/**")] } },
    // The search index and the diagrams' code are large, and load only when they are used.
    build: { chunkSizeWarningLimit: 2500 },
  },
});
