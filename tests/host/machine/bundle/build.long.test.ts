/** `metalraft bundle`. */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { readBundle, writeBundle } from "../../../../host/machine/bundle/format.js";
import { listSource, Project } from "./project.js";

const APPLICATION = {
  "src/machine.ts": `import { rate } from "rates";
    import clock, { tick } from "clock";
    import { greeting } from "./texts/greeting.js";
    ${listSource("greeting + rate + clock.tick + tick")}`,
  "src/texts/greeting.ts": `import { readFile } from "node:fs/promises";
    export const greeting: string = await readFile(new URL("../../words/größe.txt", import.meta.url), "utf8");`,
  "words/größe.txt": "hello",
  "node_modules/rates/index.js": "exports.rate = 1;",
  "node_modules/rates/package.json": "{}",
  "node_modules/clock/index.js": "exports.tick = 2;",
  "node_modules/clock/package.json": '{ "gypfile": true }',
};

it("pins modules, packages and files, and leaves native packages to the application", async () => {
  const [project, other] = [new Project().write(APPLICATION), new Project().write(APPLICATION)];
  const { digest } = await project.build("dist/machine", "--include", "words");
  const { stdout } = await other.run("bundle", "src/machine.ts", "--out", "elsewhere", "--include", "./words/");
  expect(stdout).toContain(`bundle ${digest} in elsewhere`);
  expect(stdout).toContain("not pinned: Node, clock, metalraft\n");

  other.write({ "words/größe.txt": "hi", "node_modules/rates/index.js": "exports.rate = 3;" });
  const { machine } = await other.build("elsewhere", "--include", "words");
  const state = { items: [] };
  machine.commands["add"]?.(state, undefined, undefined as never);
  expect(state.items).toEqual(["hi322"]);
});

it.skipIf(process.platform === "win32")("follows the umask, while a member's copy is private", async () => {
  const project = new Project().write(APPLICATION);
  const modeOf = (name: string) => statSync(project.path(name)).mode & 0o777;
  const modesIn = (directory: string) => {
    const names = [".", ...readdirSync(project.path(directory), { recursive: true, encoding: "utf8" })];
    return new Set(names.map((name) => modeOf(join(directory, name))));
  };
  const { bundle } = await project.build("dist/machine", "--include", "words");
  expect(modesIn("dist")).toEqual(modesIn("words"));
  await writeBundle(project.path("kept"), await readBundle(bundle));
  expect([modeOf("kept"), modeOf("kept/machine.cjs")]).toEqual([0o700, 0o600]);
});

it.each([
  ["a syntax error", "export const = 1", /cannot be bundled:\nsrc\/machine.ts:1: Expected/],
  ["a missing package", 'import "absent"', /Could not resolve "absent".*--external NAME/s],
  ["no machine", "export const a = 1", /it exports no machine/],
  ["a file that is not included", APPLICATION["src/texts/greeting.ts"], /ENOENT.*--include/],
  ["a start of a replica", 'import { startReplica } from "metalraft"; startReplica()', /module of its own/],
])("refuses %s, and keeps the earlier bundle", async (_, source, message) => {
  const project = new Project().write({ "src/machine.ts": listSource("1") });
  await project.build("dist/machine");
  const before = readFileSync(project.path("dist/machine/bundle.json"), "utf8");
  const ran = await project
    .write({ "src/machine.ts": source })
    .run("bundle", "src/machine.ts", "--out", "dist/machine");
  expect(ran).toMatchObject({ code: 1, stderr: expect.stringMatching(message) });
  expect(readFileSync(project.path("dist/machine/bundle.json"), "utf8")).toBe(before);
  expect(readdirSync(project.path("dist"))).toEqual(["machine"]);
});

it("replaces no other directory, and warns of what works only in development", async () => {
  const source = `class SoldOut extends Error {} ${listSource('new URL("prices", import.meta.url)')}`;
  const project = new Project().write({ "src/machine.ts": source, "src/prices": "" });
  const build = (out: string) => project.run("bundle", "src/machine.ts", "--out", out);
  expect(await build("src")).toMatchObject({ code: 1, stderr: expect.stringContaining("no part of a bundle") });
  const warnings = /error class SoldOut.*\n.*add --include src.prices/;
  expect(await build("out")).toMatchObject({ code: 0, stderr: expect.stringMatching(warnings) });
});
