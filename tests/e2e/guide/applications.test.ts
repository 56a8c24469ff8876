/** The programs and requests of applications.md, as one program. */

import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../../support/processes/example.js";
import { Reader } from "./reader.js";
import { snippet } from "./snippets.js";

test("applications.md: a seat is held, paid, watched and mailed", async () => {
  const reader = new Reader();
  symlinkSync(join(ROOT, "node_modules/valibot"), join(reader.directory, "node_modules/valibot"));
  const block = (phrase: string) => snippet("applications", phrase);
  const requests = JSON.stringify(block("curl").replace("curl -N", "exec curl -N"));
  const between = `
    import { exec } from "node:child_process";
    console.log(await new Promise((resolve) => {
      const shell = exec(${requests}, (_, output) => resolve(output));
      shell.stdout.on("data", (text) => text.includes("data: ") && shell.kill());
    }));
    const event = { id: "payment-1", seat: "A1" };
    const watching = new AbortController(), { signal } = watching;
    const draw = (taken) => { console.log(outcome, "with", taken.length); watching.abort(); };
    const sendTicket = ({ seat }) => { console.log("mail", seat); return replica.stop(); };`;
  const rest = ["metalraft/client", "event.id", "draw(", "sendTicket"].map(block);
  const output = await reader.run(
    block("defineMachine"),
    block("serveReplica"),
    between,
    ...rest,
    "await served.stop();",
  );
  for (const line of ['{"result":["A1"]}', 'data: ["A1"]', "[ 'A1', 'A2' ]", "sold with 2", "mail A1"])
    expect(output).toContain(line);
});
