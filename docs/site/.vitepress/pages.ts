/** The pages of the site are the repository's Markdown, and one page for each source file that it links to. */

import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import type { DefaultTheme } from "vitepress";
import { markdownFiles } from "../../../host/tools/docs/files.mjs";
import { ROOT } from "../../../host/tools/process.mjs";

/** The guides open the explorer of `npm start`. The site has its own. */
const LOCAL_EXPLORER = "http://127.0.0.1:8101/";
export const EXPLORER = "explorer/index.html";

const read = (file: string) => readFileSync(join(ROOT, file), "utf8");

/** The path from the root at which a page's link points; undefined for another host, or for the page itself. */
function targetOf(page: string, link: string): string | undefined {
  const [path = ""] = link.split("#");
  return path === "" || /^[a-z]+:/.test(path) ? undefined : posix.join(posix.dirname(page), path).replace(/\/$/, "");
}

const isSource = (path: string) => !/\.(md|png|svg)$/.test(path);

/** The name of a source's page. VitePress would take a name with the file's extension for a download. */
export const sourceName = (path: string) => path.replace(/\W/g, "-");

/** Where a link of the Markdown leads on the site. */
export function siteLink(page: string, link: string): string {
  if (link.startsWith(`${LOCAL_EXPLORER}#`))
    return link.replace(LOCAL_EXPLORER, posix.relative(posix.dirname(page), EXPLORER));
  const target = targetOf(page, link);
  if (target === "README.md") return link.replace(/^[^#]*/, "/index.md");
  return target !== undefined && isSource(target) ? `/docs/site/source/${sourceName(target)}.md` : link;
}

export function linkedSources(): string[] {
  const targets = markdownFiles().flatMap((page) => {
    const prose = read(page).replace(/(`+).*?\1/gs, "");
    return [...prose.matchAll(/\]\(([^)\s]+)\)/g)].flatMap(([, link = ""]) => targetOf(page, link) ?? []);
  });
  return [...new Set(targets.filter(isSource))];
}

/**
 * The manual's index decides the sidebar: a group for each section, and an item for each row that begins with a link.
 */
export function sidebar(): DefaultTheme.SidebarItem[] {
  const [, ...sections] = read("docs/README.md").split(/^## /m);
  return sections.map((section, at) => ({
    text: section.slice(0, section.indexOf("\n")),
    collapsed: at > 0,
    items: [...section.matchAll(/^\| \[(.+?)\]\((.+?)\)/gm)].map(([, text = "", link = ""]) => ({
      text: text.replaceAll("`", ""),
      link: posix.join("/docs", link),
    })),
  }));
}
