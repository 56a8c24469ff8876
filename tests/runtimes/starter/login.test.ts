/** docs/guide/login.md, from the packed package to Chromium. The tests share one site, and run in order. */

import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { expect, it, onTestFinished, vi } from "vitest";
import { starterFiles } from "../../../host/cli/init/starter.js";
import { chromiumPath } from "../../../host/tools/pictures/chromium.mjs";
import { pack } from "../../../host/tools/testing/package-smoke.mjs";
import { IDS } from "../../e2e/guide/hosts.js";
import { snippet } from "../../e2e/guide/snippets.js";
import { ROOT } from "../../support/processes/example.js";
import { sharedByTests } from "../../support/processes/lifetime.js";
import { visitWhileCutOff } from "./cut-off.js";
import { post, Site } from "./login-site.js";
import { TIMEOUT } from "./terminal.js";

const PASSWORD = "correct horse";
const NEW_PASSWORD = "battery staple";
const MARKUP = "<b>Zoë</b> & 'Bob'";
const LONG_NAME = "long".repeat(2000);
const TOKEN = "token-of-a-provider";

/** A route that prepares rare states, an OAuth provider, and a check that the simulation is mostly signed in. */
const PROBES = `@@ src/server.ts @@
+app.post("/private/:name", express.json(), async ({ params: { name }, body: { input, caller } }, response) => {
+  const call = Reflect.get(name === "loginRead" ? replica.queries : replica.commands, name);
+  response.json((await call(input, { caller }).catch(String)) ?? null);
+});
 app.use("/api", handler.node);
@@ src/login/auth.ts @@
+import { genericOAuth } from "better-auth/plugins/generic-oauth";
 import type { Replica } from "metalraft/replica";
@@ src/login/auth.ts @@
     baseURL: url,
+    plugins: [genericOAuth({ config: [{
+      providerId: "mock", clientId: "site", authorizationUrl: url, tokenUrl: url,
+      getToken: async ({ code }) => ({ accessToken: "${TOKEN}".repeat(+code), refreshToken: "${TOKEN}", idToken: "${TOKEN}" }),
+      getUserInfo: async () => ({ id: "1", name: "Olga", email: "olga@example.org", emailVerified: true }),
+    }] })],
@@ src/machine.test.ts @@
     invariants: { "never overbooked": (db) => freeSeats(db) >= 0 },
+  }).then(({ outcomes: { book } }) => {
+    const signedOut = book.reasons?.["throws Error: Please sign in"] ?? 0;
+    assert.ok(signedOut < 0.6 * (book.succeeded + book.refused), JSON.stringify(book));
`;
const NEW_FIELD = `@@ src/login/auth.ts @@
+    verification: { storeIdentifier: "hashed", additionalFields: { note: { type: "string", required: false } } },
-    verification: { storeIdentifier: "hashed" },
`;

const site = sharedByTests(Site.create);
const user = (name: string, password = PASSWORD) => ({ name, email: `${name}@example.org`, password });
const signUp = async (name: string) => (await site().auth(1, "sign-up/email", user(name))).cookie;
const statuses = (cookie: string) =>
  Promise.all(IDS.map(async (id) => (await site().call(id, "queries/overview", cookie)).status));
const callPrivately = async (name: string, input: unknown, caller?: object) =>
  JSON.parse((await post(`${site().address(1)}/private/${name}`, { input, caller })).text);
const sql = async (text: string, ...parameters: string[]) =>
  (await callPrivately("loginWrite", [{ sql: text, parameters }]))[0].rows;
const expireIn = (ms: number) => sql("UPDATE session SET expiresAt = ?", new Date(Date.now() + ms).toISOString());
const isLogged = (text: string) => site().processes.some(({ output }) => output().includes(text));
const watch = (id: number, cookie: string) =>
  fetch(`http://${site().address(id)}/api/v1/watch/overview`, { headers: { cookie } });

it("the project installs and starts", async () => {
  const { terminal } = site();
  await terminal.run(`npx ./${(await pack(terminal.directory)).archive} init my-app --login`);
  terminal.cd("my-app");
  await terminal.install("npm install");
  terminal.edit(PROBES);
  const output = await terminal.run("npm run build");
  // The check is soft, because the later tests need the site even if it fails.
  expect.soft(output).not.toMatch(/warn/i);
  await site().startProxy();
  await site().start(IDS);
});

it("the project passes its own tests", async () => {
  expect(await site().terminal.run("npm test")).not.toMatch(/warn/i);
});

it.each(["SECRET=", "SECRET=short", "PUBLIC_URL=", "PUBLIC_URL=localhost:3000", "HTTP=3000"])(
  "refuses %s",
  async (setting) => {
    const output = await site().terminal.run(`${setting} npm start`, 1);
    expect(output).toContain(`Error: ${setting.split("=")[0]} must be`);
    expect(output).not.toContain("    at ");
  },
);

it("a session works on all members, and a booking belongs to its user", async () => {
  const [ada, bob] = [await signUp("ada"), await signUp("bob")];
  expect(await statuses(ada)).toEqual([200, 200, 200]);
  expect(await statuses("")).toEqual([401, 401, 401]);
  await site().call(1, "commands/book", ada, { name: "Ada", seats: 1 });
  expect((await site().call(2, "commands/cancel", bob, { id: 1 })).text).toContain('"result":false');
  expect((await site().call(3, "commands/cancel", ada, { id: 1 })).text).toContain('"result":true');
  const race = await Promise.all(IDS.map((id) => site().auth(id, "sign-up/email", user("twin"))));
  expect(race.map(({ status }) => status).sort()).toEqual([200, 422, 422]);
});

it("a sign-out fails without a majority, and otherwise ends live queries on other members", async () => {
  const cookie = await signUp("cleo");
  expect((await site().auth(1, "sign-out", {}, { cookie })).status).toBe(404);
  await site().stop([2, 3], "SIGKILL");
  expect((await site().call(1, "commands/signOut", cookie)).status).toBeGreaterThan(500);
  await site().start([2, 3]);
  const stream = await watch(2, cookie);
  expect((await site().call(1, "commands/signOut", cookie)).status).toBe(200);
  expect(await stream.text()).toContain("signed-out");
  expect(await statuses(cookie)).toEqual([401, 401, 401]);
  for (const name of ["book", "cancel"])
    expect(await callPrivately(name, { id: 1, name: "C", seats: 1 }, { session: "ended" })).toContain("Please sign in");
});

it("the login's calls are private, refuse a caller, and limit their values", async () => {
  const cookie = await signUp("dan");
  for (const path of ["queries/loginRead", "commands/loginWrite", "commands/loginMail"]) {
    expect((await site().call(1, path, cookie)).status).toBe(404);
    expect((await post(`${site().admin(1)}/v1/${path}`)).status).toBe(404);
    const name = path.replace(/.*\//, "");
    expect(await callPrivately(name, { recipient: "", text: "" }, { session: "any" })).toContain("Only the server");
  }
  expect((await site().call(1, "commands/endSessions", cookie)).status).toBe(404);
  for (const field of ["name", "email", "image", "callbackURL"])
    expect(await site().auth(1, "sign-up/email", { ...user("long"), [field]: `/${LONG_NAME}` })).toMatchObject({
      status: 400,
      text: expect.stringContaining(`The ${field} may have at most`),
    });
  expect((await site().auth(1, "update-user", { name: [LONG_NAME] }, { cookie })).status).toBe(400);
  expect((await site().auth(1, "sign-up/email", user("long", LONG_NAME.repeat(5)))).status).toBe(413);
  // A later test checks that the log lacks these values.
  expect((await site().auth(1, "sign-in/email", user("dan"), { "user-agent": LONG_NAME })).status).toBe(200);
  expect((await site().call(1, "commands/signOut", cookie, { padding: LONG_NAME })).status).toBe(200);
});

it("a provider's tokens may be long, and those that were stored as plain text still work", async () => {
  const signIn = async (repeats: number) => {
    const { cookie, text } = await site().auth(1, "sign-in/social", { provider: "mock" });
    const state = new URL(JSON.parse(text).url).searchParams.get("state");
    const url = `http://${site().address(2)}/api/auth/callback/mock?code=${repeats}&state=${state}`;
    const { headers } = await fetch(url, { headers: { cookie }, redirect: "manual" });
    return /[^ ]*session_token=[^;]*/.exec(headers.get("set-cookie") ?? "")?.[0] ?? "";
  };
  const cookie = await signIn(1000);
  const [{ id: accountId }] = await sql("SELECT id FROM account WHERE providerId = 'mock'");
  const tokens = async () => JSON.parse((await site().auth(3, "get-access-token", { accountId }, { cookie })).text);
  expect(await tokens()).toMatchObject({ accessToken: TOKEN.repeat(1000), idToken: TOKEN });
  await sql("UPDATE account SET accessToken = 'c0ffee', idToken = 'encrypted:c0ffee' WHERE id = ?", accountId);
  expect(await tokens(), "another SECRET's token counts as missing").toEqual({ accessToken: "c0ffee", scopes: [] });
  expect(await signIn(10_000)).toBe("");
  await vi.waitUntil(() => isLogged("the limit in src/login/dialect.ts"), TIMEOUT);
});

it("a mail to a refused address is set aside, and only other failures count for the alert", async () => {
  const failures = async () => {
    const metrics = await Promise.all(
      IDS.map(async (id) => (await fetch(`http://${site().admin(id)}/metrics`)).text()),
    );
    return /^metalraft_outbox_failed_total\S* [1-9]/m.test(metrics.join(""));
  };
  const waiting = async () => JSON.parse((await post(`${site().admin(1)}/v1/queries/waitingMessages`)).text).result;
  const request = async (name: string, expected: object[]) => {
    await signUp(name);
    await site().auth(1, "request-password-reset", user(name));
    await expect.poll(waiting, { timeout: TIMEOUT }).toMatchObject(expected);
  };
  const refused = { recipient: "typo@example.org", error: "address refused", attempts: 1 };
  await request("typo", [refused]);
  expect(await failures()).toBe(false);
  await request("denied", [{ error: expect.stringContaining("status 401") }, refused]);
  expect(await failures()).toBe(true);
  await sql("DELETE FROM outbox");
});

it("each member limits each visitor", async () => {
  const ask = async (id: number, visitor: string) =>
    (await site().auth(id, "request-password-reset", user("nobody"), { "x-forwarded-for": visitor })).status;
  for (const status of [200, 200, 200, 429]) expect(await ask(1, "203.0.113.1")).toBe(status);
  expect([await ask(1, "203.0.113.2"), await ask(2, "203.0.113.1")]).toEqual([200, 200]);
});

it("a reset repairs an interrupted sign-up, works once, and ends the user's sessions and other links", async () => {
  const cookie = await signUp("eve");
  await sql("DELETE FROM account WHERE userId = (SELECT id FROM user WHERE name = 'eve')");
  await site().auth(1, "request-password-reset", user("eve"));
  const [, earlier] = (await site().link("eve@example.org", "password")).split("/#reset=");
  site().mails.splice(0);
  await site().auth(2, "request-password-reset", user("eve"));
  const [origin, token] = (await site().link("eve@example.org", "password")).split("/#reset=");
  expect(origin).toBe(site().url);
  const race = await Promise.all(
    IDS.map((id) => site().auth(id, "reset-password", { token, newPassword: NEW_PASSWORD })),
  );
  expect(race.map(({ status }) => status).sort()).toEqual([200, 400, 400]);
  expect(await statuses(cookie)).toEqual([401, 401, 401]);
  expect((await site().auth(1, "reset-password", { token: earlier, newPassword: PASSWORD })).status).toBe(400);
  expect((await site().auth(3, "sign-in/email", user("eve", NEW_PASSWORD))).status).toBe(200);
});

it("a stop lets a sign-in finish", async () => {
  const base = `http://${site().address(3)}`;
  const headers = { "content-type": "application/json", "x-forwarded-for": "203.0.113.3", expect: "100-continue" };
  const signIn = request(`${base}/api/auth/sign-in/email`, { method: "POST", headers });
  await once(signIn, "continue");
  const stopped = site().stop([3]);
  await vi.waitFor(() => expect(post(site().address(3))).rejects.toThrow(), TIMEOUT);
  const [response] = await once(signIn.end(JSON.stringify(user("ada"))), "response");
  expect(response.resume().statusCode).toBe(200);
  await stopped;
  await site().start([3]);
});

it("a message is due within five minutes of its last failure", async () => {
  const [{ id }] = await sql("INSERT INTO outbox (text, created, due, attempts) VALUES ('', 0, 9e12, 99) RETURNING id");
  await callPrivately("notSent", { id, error: "down" });
  const [{ due }] = await sql("DELETE FROM outbox WHERE attempts = 100 RETURNING due");
  expect(due).toBeLessThan(Date.now() + 300_000);
});

it("expired sessions are deleted, which ends their live queries", async () => {
  const stream = await watch(3, await signUp("fay"));
  await expireIn(200);
  expect(await stream.text()).toContain("signed-out");
  expect(await sql("SELECT id FROM session")).toEqual([]);
});

it("a page stays signed in over HTTPS, through a killed leader and a release with verified addresses", async () => {
  const { terminal, url } = site();
  const browser = await chromium.launch({ executablePath: chromiumPath() ?? "chromium" });
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ ignoreHTTPSErrors: true, extraHTTPHeaders: { "x-forwarded-for": "192.0.2.1" } });
  page.setDefaultTimeout(TIMEOUT);
  const submit = async (name: string, fields: Record<string, string>, result: string) => {
    for (const [label, value] of Object.entries(fields)) await page.getByLabel(label, { exact: true }).fill(value);
    await page.getByRole("button", { name }).click();
    await page.getByText(result).waitFor();
    await page.getByRole("button", { disabled: true }).waitFor({ state: "detached" });
  };
  const book = (Name: string) => submit("Book", { Name }, `${Name}, party of 2`);
  const Email = "zoe@example.org";
  await page.goto(url);
  await submit("Sign up", { Email, Password: PASSWORD }, Email);
  expect(await page.context().cookies()).toMatchObject([{ secure: true, httpOnly: true, sameSite: "Lax" }]);
  expect(await sql("SELECT ipAddress FROM session")).toEqual([{ ipAddress: "127.0.0.1" }]);

  const renewed = () =>
    sql("SELECT id FROM session WHERE expiresAt > ?", new Date(Date.now() + 3_600_000).toISOString());
  await expireIn(3_600_000);
  await book(MARKUP);
  expect(await renewed()).toHaveLength(0);
  await page.reload();
  await page.getByText(Email).waitFor();
  expect(await renewed()).toHaveLength(1);

  const { leader } = JSON.parse(await (await fetch(`http://${site().admin(1)}/v1/status`)).text());
  await site().stop([leader], "SIGKILL");
  await book("After the kill");
  await site().start([leader]);

  // The new servers expect a column that exists only after the last restart.
  terminal.edit(snippet("login", "mySeats") + snippet("login", "emailVerification") + NEW_FIELD);
  const report = await terminal.run("npx tsx --test --test-name-pattern=migrations src/machine.test.ts", 1);
  const [migration] = /alter table.*?;/.exec(report) ?? expect.unreachable(report);
  terminal.edit(`@@ src/migrations.ts @@\n+  '${migration}',\n ];\n`);
  await terminal.run("npm run build");
  for (const id of IDS) {
    await site().stop([id]);
    await site().start([id]);
    expect((await fetch(`http://${site().address(id)}/api/auth/get-session`)).status).toBe(200);
    await book(`After restart ${id}`);
  }
  await terminal.run(`npm run metalraft -- rollout dist/machine --node ${site().admin(1)}`);
  expect(await (await page.request.post(`${url}/api/v1/queries/mySeats`)).json()).toEqual({ result: 10 });

  await submit("Sign out", {}, "You are signed out");
  await submit("Sign in", { Email, Password: PASSWORD }, "Email not verified");
  await page.goto((await site().link(Email, "Confirm")).replace("token=", "token=damaged"));
  await page.getByText("Sign in to get a new one").waitFor();
  await page.goto(await site().link(Email, "Confirm"));
  await submit("Reset my password", { Email }, "check your email");
  await page.goto(await site().link(Email, "password"));
  await submit("Save", { "New password": NEW_PASSWORD }, "Your password has changed");
  await page.goto(await site().link(Email, "password"));
  await submit("Save", { "New password": PASSWORD }, "ask for a new one");
  await page.getByRole("link", { name: "Back" }).click();
  await submit("Sign in", { Email, Password: NEW_PASSWORD }, "Free seats: 10");
});

it("visitors sign in and book while a member is cut off", async () => {
  await visitWhileCutOff(site(), {
    async signIn(page) {
      await page.getByLabel("Email").fill("zoe@example.org");
      await page.getByLabel("Password", { exact: true }).fill(NEW_PASSWORD);
      await page.getByRole("button", { name: "Sign in" }).click();
    },
    async atCut(id) {
      const { status } = await site().auth(id, "sign-in/email", user("zoe"));
      // A slow computer may send the request only when the member already refuses it.
      if (status !== 503) await vi.waitUntil(() => isLogged("the signal was aborted"), TIMEOUT);
    },
  });
});

it("logs, backups and notices hold no password, link, token or cookie", async () => {
  const { mails, processes, terminal } = site();
  await site().stop(IDS);
  await site().start(IDS, "WEBHOOK=");
  const { cookie } = await site().auth(1, "sign-in/email", user("zoe", NEW_PASSWORD));
  await site().auth(1, "request-password-reset", user("ada"));
  await vi.waitUntil(() => isLogged("WEBHOOK is not set"), TIMEOUT);
  await terminal.run(`npm run metalraft -- backup data/site.backup --node ${site().admin(1)}`);
  await site().stop(IDS);
  await site().start(IDS);
  await site().link("ada@example.org", "password");

  const data = join(terminal.directory, "data");
  const paths = readdirSync(data, { recursive: true, encoding: "utf8" }).map((path) => join(data, path));
  const contents = paths.filter((path) => statSync(path).isFile()).map((path) => readFileSync(path));
  const occurs = (text: string) =>
    [...contents, ...processes.map(({ output }) => output())].some((each) => each.includes(text));
  const tokens = mails.flatMap(({ text }) => /(?<=reset=|token=)[^&]+/.exec(text) ?? []);
  const [unsigned = "", signature = ""] = cookie.split(/\.(?=[^.]+$)/);
  expect(new Set(tokens).size).toBe(4);
  expect(occurs('insert into "account"'), "the log is readable").toBe(true);
  expect(
    [PASSWORD, NEW_PASSWORD, LONG_NAME, TOKEN, signature, decodeURIComponent(signature), ...tokens].filter(occurs),
  ).toEqual([]);
  expect(await statuses(unsigned)).toEqual([401, 401, 401]);
});

it("a restore, endSessions or a new SECRET ends the sessions, and keeps the passwords", async () => {
  const { terminal } = site();
  const signIn = async () => (await site().auth(2, "sign-in/email", user("zoe", NEW_PASSWORD))).cookie;
  const restored = await signIn();
  await site().auth(1, "request-password-reset", user("dan"));
  await terminal.run(`npm run metalraft -- backup site.backup --node ${site().admin(1)}`);
  await site().call(1, "commands/signOut", restored);
  await site().stop(IDS);
  await terminal.run("rm -r data");
  await site().start(IDS, "RESTORE=site.backup WEBHOOK=");
  expect(await statuses(restored)).toEqual([401, 401, 401]);
  expect(await sql("SELECT id FROM verification")).toEqual([]);
  const cookie = await signIn();
  await site().auth(1, "request-password-reset", user("dan"));
  await site().stop([3]);
  await site().start([3], "RESTORE=site.backup WEBHOOK=");
  expect(await statuses(cookie), "a restart with the same settings").toEqual([200, 200, 200]);
  await terminal.run(snippet("login", "endSessions").replace("127.0.0.1:8201", site().admin(1)));
  expect(await statuses(cookie)).toEqual([401, 401, 401]);
  expect(await sql("SELECT id FROM verification")).toEqual([]);
  const later = await signIn();
  await site().auth(1, "request-password-reset", user("bob"));

  await site().stop(IDS);
  await site().start(IDS, `SECRET=${randomUUID()} ADMIN_TOKEN=operator`);
  expect(await statuses(later)).toEqual([401, 401, 401]);
  expect(await statuses(await signIn())).toEqual([200, 200, 200]);
  const waiting = (authorization: string) =>
    post(`${site().admin(1)}/v1/queries/waitingMessages`, null, { authorization });
  expect((await waiting("")).status).toBe(401);
  await vi.waitUntil(async () => (await waiting("Bearer operator")).text.includes("another SECRET"), TIMEOUT);
});

it("without the login, too, visitors book while a member is cut off", async () => {
  const { terminal } = site();
  await site().stop(IDS);
  await terminal.run("rm -r data src/login page/login.ts");
  const nodeApi = Number(process.versions["napi"]);
  for (const [path, text] of starterFiles(ROOT, { name: "app", archive: "", nodeApi }))
    if (/^(src|page)\//.test(path)) writeFileSync(join(terminal.directory, path), text);
  await terminal.run("npm run build");
  await site().start(IDS);
  await visitWhileCutOff(site());
});
