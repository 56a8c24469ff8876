/** Paths that stay valid when the program changes its working directory. */

import { isAbsolute, resolve } from "node:path";

/** The absolute path of the file that `name` leads to from `base`, by default from the working directory. */
export function fullPath(name: string, base?: string): string {
  if (isAbsolute(name)) return name;
  const from = base ?? process.cwd();
  // Except on Windows, "link/.." is the parent of the link's target, so it must not be normalized away.
  return name.includes("/..") && process.platform !== "win32" ? `${from}/${name}` : resolve(from, name);
}
