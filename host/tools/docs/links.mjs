/** Checks a built site. VitePress checks neither anchors nor links to files that are not pages. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, sep } from "node:path";

const ORIGIN = "http://site.invalid";
const REFERENCE = /<(a|img|script|link|iframe)\b[^>]*?\s(?:href|src)="([^"]*)"/g;

/**
 * Finds links to a missing file or anchor, and resources from other hosts.
 * @param {string} directory
 * @param {string} base The path below which the site is served, with a slash at both ends.
 * @returns {{ pages: number, links: number, errors: string[] }}
 */
export function checkLinks(directory, base) {
  const files = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".html"));
  const pages = new Map(files.map((file) => [file.replaceAll(sep, "/"), readFileSync(join(directory, file), "utf8")]));
  /** @type {(tag: string, url: URL) => string | undefined} */
  const check = (tag, { hash, origin, pathname, protocol }) => {
    if (origin !== ORIGIN) return tag === "a" || protocol === "data:" ? undefined : "it is loaded from another host";
    const file = decodeURIComponent(pathname.replace(/\/$/, "/index.html").slice(base.length));
    if (!pathname.startsWith(base) || !existsSync(join(directory, file))) return "no such file";
    // The explorer reads a scenario from its hash.
    if (hash === "" || file.startsWith("explorer/")) return undefined;
    return pages.get(file)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`) ? undefined : "no such anchor";
  };
  const links = [...pages].flatMap(([page, html]) =>
    [...html.matchAll(REFERENCE)].map(([, tag = "", link = ""]) => ({ page, tag, link })),
  );
  const errors = links.flatMap(({ link, page, tag }) => {
    const error = check(tag, new URL(link, ORIGIN + base + page));
    return error === undefined ? [] : `${page}: ${link}: ${error}`;
  });
  return { pages: pages.size, links: links.length, errors };
}
