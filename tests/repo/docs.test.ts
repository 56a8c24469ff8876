/** Links and paths in the documents lead somewhere. */

import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { filesBelow, markdownFiles } from "../../host/tools/docs/files.mjs";

const DIRECTORIES = ["assembly", "docs", "firmware", "host", "sim", "tests"];
/** Every file of the repository, with its path from the root. */
const ENTRIES = DIRECTORIES.flatMap(filesBelow);
const PAGES = markdownFiles();
const GUARANTEES = "docs/reference/guarantees.md";

/** The text without code blocks, in which brackets and signs mean something else. */
function proseOf(page: string): string {
  return readFileSync(page, "utf8").replace(/^```.*?^```/gms, "");
}

/** What a heading is called in a link, by GitHub's rule. */
function anchorOf(heading: string): string {
  const text = heading.replace(/\[([^\]]*)\]\([^)]*\)/g, "$1").toLowerCase();
  return text.replace(/[^\p{L}\p{N}\s_-]/gu, "").replace(/\s/g, "-");
}

/** Why a link leads nowhere, if it does. */
function checkLink(page: string, link: string): string | undefined {
  const [path = "", anchor] = link.split("#");
  const target = path === "" ? page : join(dirname(page), path);
  if (!existsSync(target)) return `${link}: no such file`;
  if (anchor === undefined) return undefined;
  const anchors = [...proseOf(target).matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) => anchorOf(heading));
  return anchors.includes(anchor) ? undefined : `${link}: no such heading`;
}

/** Whether the repository has a path; `*` stands for any part of a name. */
function isThere(path: string): boolean {
  if (!path.includes("*")) return existsSync(path);
  const pattern = new RegExp(`^${path.replace(/\./g, "\\.").replace(/\*+/g, "[^/]*")}$`);
  return ENTRIES.some((name) => pattern.test(name));
}

describe("documents", () => {
  it.each(PAGES)("%s: links lead to files and headings", (page) => {
    const links = [...proseOf(page).matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = ""]) => link);
    const local = links.filter((link) => !/^[a-z]+:/.test(link));
    expect(local.map((link) => checkLink(page, link)).filter((problem) => problem !== undefined)).toEqual([]);
  });

  it.each(PAGES)("%s: files of this repository are where it says", (page) => {
    const path = new RegExp(`\`((?:${DIRECTORIES.join("|")})/[\\w./*-]+)\``, "g");
    const named = [...proseOf(page).matchAll(path)].map(([, name = ""]) => name);
    expect(named.filter((name) => !isThere(name))).toEqual([]);
  });

  it.each(PAGES)("%s: source files that it names without their whole path exist", (page) => {
    const prose = proseOf(page);
    const named = [...prose.matchAll(/`(\w[\w./-]*\.(?:tsx?|mjs|c))`/g)].map(([, name = ""]) => name);
    // A file that the reader writes appears in a code block, too.
    const blocks =
      readFileSync(page, "utf8")
        .match(/^ *```.*?^ *```/gms)
        ?.join() ?? "";
    const exists = (name: string) => existsSync(name) || ENTRIES.some((entry) => entry.endsWith(`/${name}`));
    expect(named.filter((name) => !exists(name) && !blocks.includes(name))).toEqual([]);
  });

  it("the index lists every guide and reference", () => {
    const index = proseOf("docs/README.md");
    const pages = PAGES.filter((page) => /^docs\/(guide|reference|internals)\//.test(page));
    expect(pages.filter((page) => !index.includes(`(${page.slice("docs/".length)})`))).toEqual([]);
  });

  it.each(["transport/notice", "node/options", "member/notices", "replica/notices"])(
    "the troubleshooting guide has every notice of host/%s.ts",
    (file) => {
      const [union = ""] = /(NoticeKind =|readonly kind:).*?";$/ms.exec(readFileSync(`host/${file}.ts`, "utf8")) ?? [];
      const kinds = [...union.matchAll(/\| "(.+?)"/g)].map(([, kind]) => `\`${kind}\``);
      const guide = proseOf("docs/guide/troubleshooting.md");
      expect(kinds).not.toEqual([]);
      expect(kinds.filter((kind) => !guide.includes(kind))).toEqual([]);
    },
  );

  it("the manual lists exactly the limits that the replicas' world excuses", () => {
    const [union = ""] =
      /export type Limit =.*?";$/ms.exec(readFileSync("sim/host-world/ledger/oracle.ts", "utf8")) ?? [];
    const excused = [...union.matchAll(/"(.+?)"/g)].map(([, limit = ""]) => limit.toLowerCase());
    const [section = ""] = /^#+ Documented limits$.*?^#/ms.exec(proseOf("docs/reference/simulators.md")) ?? [];
    const listed = [...section.matchAll(/^- \[(.+?)\]/gm)].map(([, limit = ""]) => limit.toLowerCase());
    expect(excused).not.toEqual([]);
    expect(listed.sort()).toEqual(excused.sort());
  });

  it("the guarantees name only rules that a world checks", () => {
    const worlds = filesBelow("sim/host-world").filter((name) => name.endsWith(".ts"));
    const sources = worlds.map((name) => readFileSync(name, "utf8")).join();
    const lists = proseOf(GUARANTEES).match(/The rules? `[^/.]+/g) ?? [];
    const rules = [...lists.join().matchAll(/`([a-z][a-z ]+)`/g)].map(([, rule]) => rule);
    expect(rules).toContain("exactly once");
    expect(rules.filter((rule) => !new RegExp(`violate\\(\\s*"${rule}"`).test(sources))).toEqual([]);
  });

  it("a link without a target is found", () => {
    expect(checkLink("README.md", "docs/no-such-page.md")).toContain("no such file");
    expect(checkLink("README.md", "docs/internals/testing.md#no-such-heading")).toContain("no such heading");
    expect(checkLink("README.md", "docs/internals/testing.md#campaigns")).toBeUndefined();
  });
});
