/** Paths within the project that a bundle is built from. */

import { dirname, relative, sep } from "node:path";

export const SCRIPT = /\.[cm]?[jt]sx?$/;
export const USES_LOCATION = /\bimport\.meta\b|\b__(dir|file)name\b/;

/** The parent directories of a path, from the nearest to the file system's root. */
export function parentsOf(path: string): string[] {
  const parent = dirname(path);
  return parent === path ? [] : [parent, ...parentsOf(parent)];
}

/** Whether a path is the given directory, or lies below it. */
export function holds(directory: string, path: string): boolean {
  return path === directory || parentsOf(path).includes(directory);
}

/** A path relative to the root, with forward slashes, as in a bundle and in esbuild's list of modules. */
export function pathIn(root: string, path: string): string {
  return relative(root, path).split(sep).join("/");
}
