// Run `node start.mjs`: three members, and stand-ins for payment and mail. It needs the packages valibot and esbuild.
// The data is kept in ./data, and PORT moves the ports.
import { fork } from "node:child_process";
import { randomUUID } from "node:crypto";

const env = { WEBHOOK_SECRET: randomUUID(), ...process.env };

const children = new Map();
process.on("exit", () => children.forEach((child) => void child.kill()));

// A process that is killed comes back. One that fails ends all.
function run(file, id = "") {
  const child = fork(new URL(file, import.meta.url), [id], { env }).on("exit", (code) => {
    if (code) process.exit(code);
    setTimeout(run, 5000, file, id);
  });
  children.set(id, child);
}

run("outside.mjs");
for (const id of ["1", "2", "3"]) run("member.mjs", id);
