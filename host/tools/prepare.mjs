/**
 * npm's `prepare` script, which builds the project. npm runs it after an install in a checkout, and before it packs
 * one, as `npm install <git URL>` does. Without it that would install a package that lacks its program.
 */

import { buildExplorer } from "./build.mjs";
import { dependenciesAreInstalled, INSTALLING } from "./install.mjs";
import { progress } from "./process.mjs";

// The tool that called npm builds next.
if (process.env[INSTALLING] === undefined) {
  if (dependenciesAreInstalled()) await buildExplorer();
  else progress("not built, as what builds it is not installed (--omit=dev?): `npm start` installs that, and builds");
}
