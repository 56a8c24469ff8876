/** A command's user, and the sources of its password. */

import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { authorization, loginOf } from "../../../../host/cli/flags/user-flags.js";

test("a password may have colons, a name may not", async () => {
  expect(await loginOf({ user: "ann:a:b" })).toEqual({ name: "ann", password: "a:b" });
  await expect(loginOf({ user: ":b" })).rejects.toThrow("--user lacks the name");
  expect(await loginOf({})).toBeUndefined();
});

test("a password is the first line of a file, in whatever form that is saved", async () => {
  const file = join(mkdtempSync(join(tmpdir(), "user-")), "password");
  writeFileSync(file, "\ufeffs3cret \r\nnotes\r\n");
  expect(await loginOf({ user: "ann", passwordFile: file })).toEqual({ name: "ann", password: "s3cret " });
  writeFileSync(file, "\n");
  await expect(loginOf({ user: "ann", passwordFile: file })).rejects.toThrow("is empty");
});

test("quotes around a password are dropped with a warning, which says how to keep them", async () => {
  const file = join(mkdtempSync(join(tmpdir(), "user-")), "password");
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  writeFileSync(file, 'a"b"\n');
  expect((await loginOf({ user: "ann", passwordFile: file }))?.password).toBe('a"b"');
  expect(write).not.toHaveBeenCalled();
  writeFileSync(file, '"a b"\n');
  expect((await loginOf({ user: "ann", passwordFile: file }))?.password).toBe("a b");
  expect(write).toHaveBeenCalledWith(expect.stringContaining(`the quotes around the password in ${file} are not part`));
  writeFileSync(file, '"""a b"""\n');
  expect((await loginOf({ user: "ann", passwordFile: file }))?.password).toBe('"a b"');
});

test("white space around a password is kept with a warning", async () => {
  const file = join(mkdtempSync(join(tmpdir(), "user-")), "password");
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  writeFileSync(file, "a b \n");
  expect((await loginOf({ user: "ann", passwordFile: file }))?.password).toBe("a b ");
  expect(write).toHaveBeenCalledWith(expect.stringContaining("ends with white space, which is part of it"));
});

test("the password file of the environment is for the user of the environment", async () => {
  const file = join(mkdtempSync(join(tmpdir(), "user-")), "password");
  writeFileSync(file, "toor");
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("METALRAFT_PASSWORD_FILE", file);
  expect(await loginOf({ user: "ann" })).toEqual({ name: "ann", password: "toor" });
  vi.stubEnv("METALRAFT_USER", "root");
  expect(await loginOf({ user: "root" })).toEqual({ name: "root", password: "toor" });
  expect(await loginOf({ user: "ann", passwordFile: file })).toEqual({ name: "ann", password: "toor" });
  await expect(loginOf({ user: "ann" })).rejects.toThrow("no terminal to ask for the password");
});

test("without a terminal there is nobody to ask", async () => {
  await expect(loginOf({ user: "ann" })).rejects.toThrow("no terminal to ask for the password: give --password-file");
});

test("a user is named as RFC 7617 has it, in UTF-8", () => {
  expect(authorization({ name: "Aladdin", password: "open sesame" })).toBe("Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
  expect(authorization({ name: "test", password: "123£" })).toBe("Basic dGVzdDoxMjPCow==");
});
