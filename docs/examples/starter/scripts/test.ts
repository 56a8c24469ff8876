// Runs every file named *.test.ts. A pattern in package.json would not work with every shell and release of Node.
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";

const SKIPPED = /^(\..*|node_modules|dist|data|vendor)$/;
const files = readdirSync(".", { withFileTypes: true })
  .filter(({ name }) => !SKIPPED.test(name))
  .flatMap((entry) =>
    entry.isDirectory()
      ? readdirSync(entry.name, { recursive: true }).map((path) => `${entry.name}/${path}`)
      : entry.name,
  )
  .filter((path) => /\.test\.[cm]?[jt]sx?$/.test(path) && !path.includes("node_modules"));
const args = ["--import", "tsx", "--test", "--test-reporter=spec", ...process.argv.slice(2), ...files];
process.exitCode = spawnSync(process.execPath, args, { stdio: "inherit" }).status ?? 1;
