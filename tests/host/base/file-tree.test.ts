import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { copyTree, removeTree } from "../../../host/base/file-tree.js";
import { temporaryDirectory } from "../../support/processes/harness.js";

/** A tree with a private directory, a private file, and a link to a directory beside the tree. */
function makeTree(): (name: string) => string {
  const root = temporaryDirectory();
  const at = (name: string) => join(root, name);
  mkdirSync(at("José/keys"), { recursive: true, mode: 0o700 });
  writeFileSync(at("José/keys/key"), "secret", { mode: 0o600 });
  utimesSync(at("José/keys/key"), 1000, 2000);
  mkdirSync(at("outside"));
  writeFileSync(at("outside/file"), "kept");
  symlinkSync("../outside", at("José/link"));
  return at;
}

test("removeTree removes links but not their targets, and accepts a missing path", () => {
  const at = makeTree();
  removeTree(at("José"));
  removeTree(at("José"));
  expect(readdirSync(at("."), { recursive: true })).toEqual(["outside", join("outside", "file")]);
});

test("copyTree keeps contents, modes, times and the targets of links", () => {
  const at = makeTree();
  copyTree(at("José"), at("new/copy"));
  expect(readFileSync(at("new/copy/keys/key"), "utf8")).toBe("secret");
  expect(statSync(at("new/copy/keys/key")).mtimeMs).toBe(2_000_000);
  // Windows keeps only the permission to write, so the modes are compared with the originals.
  for (const name of ["keys", "keys/key"])
    expect(statSync(at(`new/copy/${name}`)).mode).toBe(statSync(at(`José/${name}`)).mode);
  expect(readFileSync(at("new/copy/link/file"), "utf8")).toBe("kept");
});

test("copyTree leaves out what the filter rejects", () => {
  const at = makeTree();
  copyTree(at("José"), at("copy"), (path) => !path.endsWith("keys"));
  expect(readdirSync(at("copy"))).toEqual(["link"]);
});
