/** The page of a cluster that speaks TLS and has users. */

import { expect, test } from "vitest";
import { TestAuthority } from "../../../host/transport/certificates.js";
import { ServeCluster } from "../../../support/processes/cluster.js";
import { HOST } from "../../../support/processes/http-client.js";
import { useExplorer } from "./browser.js";
import { forgetRefusals, signInForm } from "./sign-in-form.js";

const explorer = useExplorer();

test("a browser with a certificate needs no password", async () => {
  const authority = new TestAuthority();
  const cluster = await ServeCluster.start(1, ["--certs", authority.directory]);
  const origin = `https://${HOST}:${cluster.port(1)}`;
  const { cert, key } = authority.files("client");
  const clientCertificates = [{ origin, certPath: cert, keyPath: key }];
  const page = await explorer().visit(`${origin}/`, { ignoreHTTPSErrors: true, clientCertificates });
  await page.getByText("It is the only member.").waitFor();
  await page.context().close();
});

test("over TLS the page asks for name and password, and shows the cluster to who knows them", async () => {
  const authority = new TestAuthority();
  // Browsers have no certificate: who they are, the password says.
  const cluster = await ServeCluster.start(3, ["--certs", authority.directory, "--anonymous-clients"]);
  const port = cluster.port(2);
  const root = JSON.stringify({ name: "root", password: "grüße", user: "root", role: "root" });
  for (const what of ["user/add", "role/add", "user/grant", "enable"]) {
    expect(await cluster.http.send(port, "POST", `/v3/auth/${what}`, root), what).toMatchObject({ status: 200 });
  }

  const page = await explorer().visit(`https://${HOST}:${port}/`, { ignoreHTTPSErrors: true });
  const { form, signIn } = signInForm(page);
  await form.getByText("This cluster has users: say who you are.").waitFor();
  expect(await page.getByText(/members answer/).count()).toBe(0);
  await signIn("wrong");
  await form.getByText("The name or the password is wrong.").waitFor();
  await signIn("grüße");
  await page.getByText("All 3 members answer.").waitFor();
  await page.getByText("No key yet.").waitFor();

  // Who may read some keys finds them.
  const authorization = `Basic ${Buffer.from("root:grüße").toString("base64")}`;
  const ask = async (method: string, path: string, body: string) =>
    expect(await cluster.http.send(port, method, path, body, { authorization }), path).toMatchObject({ status: 200 });
  const base64 = (text: string) => Buffer.from(text).toString("base64");
  const ann = { name: "ann", password: "ann", user: "ann", role: "ann" };
  for (const what of ["user/add", "role/add", "user/grant"]) await ask("POST", `/v3/auth/${what}`, JSON.stringify(ann));
  for (const [key, end] of [["app/", "app0"], ["inbox"]] as const) {
    const perm = { permType: "READWRITE", key: base64(key), ...(end === undefined ? {} : { range_end: base64(end) }) };
    await ask("POST", "/v3/auth/role/grant", JSON.stringify({ name: "ann", perm }));
  }
  for (const key of ["app/a", "inbox", "other"]) await ask("PUT", `/v1/kv/${key}`, `value of ${key}`);
  // The keys may be refused first. Only one form asks who is there: a second one would replace it, and what is typed.
  let respond: () => void = () => undefined;
  const held = new Promise<void>((resolve) => {
    respond = resolve;
  });
  await page.route("**/v1/cluster", (route) => held.then(() => route.continue()));
  await page.getByRole("button", { name: "Sign out root" }).click();
  await page.getByText("The keys cannot be read: this cluster has users").waitFor();
  expect(await form.count()).toBe(0);
  respond();
  await signIn("ann", "ann");
  await page.getByText('"ann" may not read all keys. Enter above how yours begin.').waitFor();
  expect(await form.count()).toBe(0);
  const prefix = page.getByLabel("Keys that begin with");
  for (const [typed, key] of [
    ["app/", "app/a"],
    ["inbox", "inbox"],
  ] as const) {
    await prefix.fill(typed);
    await page.getByRole("button", { name: key }).click();
    await expect.poll(() => page.getByLabel(`Value of ${key}`).inputValue()).toBe(`value of ${key}`);
  }
  await prefix.fill("other");
  await page.getByText('"ann" may not read all keys of the range from "other".').waitFor();
  await page.getByRole("button", { name: "Sign in as somebody else" }).click();
  await signIn("grüße");
  await page.getByRole("button", { name: "other" }).waitFor();
  await page.context().close();
  forgetRefusals(explorer());
});
