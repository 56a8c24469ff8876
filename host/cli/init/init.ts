/** `metalraft init`: writes a new project, which consists of the starter and a copy of this package. */

import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { Command } from "#included/commander";
import { shellWord } from "../../base/text.js";
import { FILE_MANAGER_FILES } from "../../machine/bundle/build.js";
import { packageDirectory, say, tell, UsageError } from "../process/output.js";
import { packCopy } from "./pack.js";
import { MIN_NODE_API, starterFiles } from "./starter.js";

const EXAMPLES = `
Examples:
  metalraft init my-app
  metalraft init my-app --login

The project has a SQLite machine, a server with an outbox, a live page and tests. It gets a copy of this package in
vendor/, so it also installs on other computers. The command needs npm, but no network.`;

const COMPILER_NOTE =
  "with this Node, npm install may compile SQLite, which takes minutes and needs Python, make and a C++ compiler. " +
  "To avoid that, create the project with Node 22.14 or newer";

export function initCommand(): Command {
  return new Command("init")
    .argument("<directory>", "a new or empty directory")
    .option("--login", "add sign-up, sign-in and password reset with Better Auth")
    .addHelpText("after", EXAMPLES)
    .action(runInit);
}

async function runInit(directory: string, { login }: { login?: boolean }): Promise<void> {
  if (directory === "") throw new UsageError("the directory's name is empty: give one such as my-app");
  const target = resolve(directory);
  mkdirSync(target, { recursive: true });
  const existing = readdirSync(target).find((name) => !FILE_MANAGER_FILES.includes(name));
  if (existing !== undefined)
    throw new UsageError(`"${directory}" is not empty, as it holds "${existing}": give a new or empty directory`);

  tell("packing MetalRaft for the project (npm pack)");
  const root = packageDirectory();
  const { bytes, name } = await packCopy(root);
  const archive = `vendor/${name}`;
  const nodeApi = Number(process.versions["napi"]);
  const files = starterFiles(root, { name: basename(target), archive, nodeApi, login });
  for (const [path, content] of [...files, [archive, bytes] as const]) {
    mkdirSync(dirname(join(target, path)), { recursive: true });
    writeFileSync(join(target, path), content, { flag: "wx" });
  }
  // For Docker Compose. Git and the image leave this file out.
  writeFileSync(join(target, "deploy/.env"), `CLUSTER_SECRET=${randomBytes(32).toString("hex")}\n`, { mode: 0o600 });
  if (nodeApi < MIN_NODE_API) tell(COMPILER_NOTE);
  say(`Created ${target}. To run it:\n\n  cd ${shellWord(directory)}\n  npm install\n  npm run dev`);
}
