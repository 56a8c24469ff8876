/** How a bundle finds the application's packages, and what it says if an earlier bundle cannot. */

import { createRequire } from "node:module";
import { expect, it } from "vitest";
import { bundleOf, CODE, exportBundle } from "../../../../host/machine/bundle/format.js";
import { BundleLoadError, loadBundle } from "../../../../host/machine/bundle/load.js";
import { ApplicationPackages, mapSubpath } from "../../../../host/machine/bundle/packages.js";
import { Project } from "./project.js";

it.each([
  ["./a.js", ".", "./a.js"],
  ["./a.js", "./a.js", undefined],
  [{ types: "./a.d.ts", require: "./a.cjs", import: "./a.mjs" }, ".", "./a.mjs"],
  [{ ".": { node: { require: "./a.cjs" }, browser: "./b.js", default: "./c.js" } }, ".", "./c.js"],
  [{ ".": [{ browser: "./b.js" }, "./a.js"] }, ".", "./a.js"],
  [{ "./*": "./all/*.js", "./locale/*.js": "./locales/*.mjs" }, "./locale/de.js", "./locales/de.mjs"],
  [{ "./*": "./*.js", "./private/*": null }, "./private/a", undefined],
  [{ "#db": { node: "better-sqlite3" } }, "#db", "better-sqlite3"],
])("maps an import as Node does: %j, %s", (field, key, target) => {
  expect(mapSubpath(field, key, "import")).toBe(target);
});

it("finds a package that the server has loaded from pnpm's store", () => {
  const file = "node_modules/.pnpm/unlinked@1/node_modules/unlinked/index.js";
  const project = new Project().write({ [file]: "module.exports = {};" });
  const packages = new ApplicationPackages(project.path("dist/machine"));
  expect(() => packages.require("unlinked")).toThrow(/"unlinked" is not part of the bundle.*install it/);
  const loaded = createRequire(import.meta.url)(project.path(file));
  expect(packages.require("unlinked")).toBe(loaded);
});

it("advises keeping what the bundle of an earlier release needs", async () => {
  const { directory } = new Project();
  exportBundle(
    directory,
    bundleOf(new Map([[CODE, Buffer.from('module.exports = ({ require }) => require("gone");')]])),
  );
  const load = (isEarlier: boolean) => loadBundle(directory, { application: directory, isEarlier });
  await expect(load(true)).rejects.toThrow(/"gone".*keep it for one more release$/);
  await expect(load(false)).rejects.toThrow(/install it there$/);
  await expect(load(false)).rejects.toThrow(BundleLoadError);
});
