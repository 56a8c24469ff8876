/** The C of release 94da225, from this repository's history, on today's firmware. */

import { spawnSync } from "node:child_process";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { Board, boardIsBuilt } from "../support/processes/board.js";
import { temporaryDirectory } from "../support/processes/harness.js";
import { freePorts } from "../support/processes/ports.js";
import { BUILT } from "./esp-idf/project.js";

const old = (path: string) => spawnSync("git", ["show", `94da225:firmware/${path}`], { encoding: "utf8" }).stdout ?? "";
const cc = (args: readonly string[], input = "") =>
  spawnSync("cc", ["-std=c99", "-Wall", "-Wextra", "-Werror", ...args], { encoding: "utf8", input });

/** A command and a read by the old callbacks, at the console lines "own put" and "own read". */
const OWN_CALLS = `
static void ready(void *tag, int answered) { printf("%s read %d\\n", (char *)tag, answered), fflush(stdout); }
static void done(void *tag, uint64_t index, int answer) { printf("%s %d %d\\n", (char *)tag, (int)index, answer), fflush(stdout); }
static void own_line(mr_console *own, char *text) {
  uint8_t command[64];
  const uint32_t length = mr_kv_encode_put(command, sizeof command, "b", (const uint8_t *)"2", 1);
  if (strstr(text, "own put") != NULL) mr_node_propose(&node, command, length, done, strtok(text, " "));
  else if (strstr(text, "own read") != NULL) mr_node_read(&node, METALRAFT_READ_KIND_INDEX, ready, strtok(text, " "));
  else mr_console_line(own, text);
}
#define mr_console_line own_line
`;

describe.skipIf(!boardIsBuilt || old("README.md") === "")("the C of 94da225", () => {
  it.each(["core", "driven", "module", "sizes"])("finds every name of metalraft/%s.h", (name) => {
    const namesIn = (text: string) => new Set(text.replace(/\/\*.*?\*\//gs, "").match(/\bmetalraft_\w+/gi));
    const today = namesIn(cc(["-E", "-dD", "-Ifirmware/include", `firmware/include/metalraft/${name}.h`]).stdout);
    expect([...namesIn(old(`include/metalraft/${name}.h`))].filter((one) => !today.has(one))).toEqual([]);
  });

  it("sets the sizes of remote mode by their old names", () => {
    const source = '#include "metalraft/sizes.h"\ntypedef char set[METALRAFT_REMOTE_NODES == 3 ? 1 : -1];';
    const args = ["-fsyntax-only", "-Ifirmware/include", "-DMETALRAFT_DRIVEN_NODES=3", "-xc", "-"];
    expect(cc(args, source)).toMatchObject({ status: 0, stderr: "" });
  });

  it("builds its posix port through the compatibility header, and runs", async () => {
    const directory = temporaryDirectory();
    const parts = ["datagrams", "flash_file", "secrets"].flatMap((name) => [`${name}.c`, `${name}.h`]);
    for (const name of [...parts, "node_main.c"]) {
      writeFileSync(
        join(directory, name),
        old(`ports/posix/${name}`).replace("static mr_line line;", `$&${OWN_CALLS}`),
      );
    }
    const within = (parent: string, pattern: RegExp) =>
      readdirSync(parent, { recursive: true, encoding: "utf8" })
        .filter((name) => pattern.test(name))
        .map((name) => join(parent, name));
    const program = join(directory, "node");
    const libraries = within(BUILT, /lib(mr_\w+|metalraft|vmlib)\.a$/);
    const built = cc([
      ...["-include", "metalraft_compat.h", "-D_POSIX_C_SOURCE=200809L", "-DMETALRAFT_POOL_BYTES=2097152"],
      ...["-DMETALRAFT_STACK_BYTES=65536", "-o", program],
      ...within("firmware", /^\w+$/).map((path) => `-I${path}`),
      ...within(directory, /\.c$/),
      ...[...libraries, ...libraries, ...libraries, "-lpthread", "-lm"],
    ]);
    expect(built.status, built.stderr).toBe(0);

    const [port = 0] = await freePorts(1);
    const members = `1=127.0.0.1:${port}`;
    const board = new Board({ id: 1, cluster: 1n, port, members, program, flash: join(directory, "flash") });
    await board.start();
    expect(await board.ask("put a 1")).toBe("ok 2");
    expect(await board.ask("own put")).toBe("3 0");
    expect(await board.ask("own read")).toBe("read 1");
    expect(await board.ask("get b")).toBe("value 3 2");
  });
});
