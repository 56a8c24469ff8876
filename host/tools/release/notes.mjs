/** Prints the notes of the present release: `node host/tools/release/notes.mjs URL`, with the URL of its files. */

import { read, versionIn } from "./versions.mjs";

const [url] = process.argv.slice(2);
if (url === undefined) throw new Error("give the URL of the release's files, such as REPOSITORY/blob/v1.0.0");
const version = versionIn(".");
const sections = read(".", "CHANGELOG.md").split(/^## /m);
const section = sections.find((text) => text.split(/\s/)[0] === version);
if (section === undefined) throw new Error(`CHANGELOG.md has no section ${version}: run \`npm run set-version\``);

// The page of a release does not resolve relative links, and shows each line break.
const notes = section
  .slice(section.indexOf("\n"))
  .replace(/\]\((?![a-z]+:|#)/g, `](${url}/`)
  .replace(/(```.*?```)|(?<=\S)\n *(?![\s|]|- |\d+\. |```)/gs, (_, code) => code ?? " ");
process.stdout.write(`${notes.trim()}\n`);
