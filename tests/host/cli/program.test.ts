/** The output of the command line before a command runs, or when none can. */

import { expect, onTestFinished, test, vi } from "vitest";
import { complaintOf, NOBODY, responseOf } from "./complaint.js";

test.each(["METALRAFT_CERTS", "METALRAFT_USER", "METALRAFT_PASSWORD_FILE"])(
  "%s counts as unset if it is empty",
  async (name) => {
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv(name, "");
    const user = name === "METALRAFT_PASSWORD_FILE" ? ["--user", "ann"] : [];
    expect(await complaintOf(["status", ...user, ...NOBODY])).toContain(
      user.length > 0 ? "no terminal to ask for the password" : "no node answers",
    );
  },
);

test("a text that begins with a dash is told from an option by --", async () => {
  const hint = "unknown option '-dash'. If it is not meant as one, write -- before it\n";
  expect(await complaintOf(["get", "-dash"])).toContain(hint);
  expect(await complaintOf(["user", "get", "-dash"])).toContain(hint);
  expect(await complaintOf(["status", "-dash"])).not.toContain("write --");
  const { error, message } = JSON.parse(await complaintOf(["get", "-dash", "--json"], "stdout"));
  expect([error, message]).toEqual(["usage", hint.trimEnd()]);
  expect(await complaintOf(["get", ...NOBODY, "--", "-dash"])).toContain("no node answers");
});

test("help shows a command below another", async () => {
  expect(await responseOf(["help", "user", "add"])).toMatch(/^Usage: metalraft user add /);
});

test("--node takes several addresses, and so does METALRAFT_NODE, which the flag overrides", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("METALRAFT_NODE", "127.0.0.1:1 127.0.0.1:2");
  expect(await complaintOf(["status", "--timeout", "1s"])).toMatch(/127\.0\.0\.1:1\b.*127\.0\.0\.1:2\b/s);
  const complaint = await complaintOf(["status", "--timeout", "1s", "--node", "127.0.0.1:3,127.0.0.1:4"]);
  expect(complaint).toMatch(/127\.0\.0\.1:3\b.*127\.0\.0\.1:4\b/s);
  expect(complaint).not.toContain("127.0.0.1:2");
});

test.each([
  [["s"], "serve status snapshot sim skip"],
  [["user", "a"], "add"],
  [["user", "add", "--no"], "--no-new-password --node"],
  [["check", "--storage", ""], "async sync"],
  [["serve", "--data", ""], ""],
])("completion of %j offers %j", async (words, expected) => {
  const offered = (await responseOf(["completion", "bash", "--complete", "--", ...words])).trim().split("\n");
  expect(offered.sort()).toEqual(expected.split(" ").sort());
});
