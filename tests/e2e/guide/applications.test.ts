/** The programs and requests of applications.md, as one program. */

import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "esbuild";
import { expect, test } from "vitest";
import { checkTypes } from "../../runtimes/programs.js";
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
    const requestId = "request-1";
    const event = { id: "payment-1", seat: "A1" };
    const watching = new AbortController(), { signal } = watching;
    const draw = (taken) => { console.log(outcome, "with", taken.length); watching.abort(); };
    const MAIL_URL = "mail";
    const fetch = async (_, { body }) => { console.log("mail", JSON.parse(body).seat); setTimeout(() => replica.stop()); return { ok: true }; };`;
  const rest = ["import { connect }", "requestId", "event.id", "draw("].map(block);
  const output = await reader.run(
    block('name: "seats"'),
    block("serveReplica"),
    between,
    ...rest,
    `console.log("again", await replica.commands.paid({ seat: event.seat, payment: event.id }));`,
    block("sendTicket"),
    "await replica.stopped; await served.stop();",
  );
  for (const line of ['{"result":["A1"]}', 'data: ["A1"]', "[ 'A1', 'A2' ]", "sold with 3", "again sold", "mail A1"])
    expect(output).toContain(line);
});

test("handlers.md: a logout ends the live queries of one session, and a ban those of all", async () => {
  const reader = new Reader();
  symlinkSync(join(ROOT, "node_modules/valibot"), join(reader.directory, "node_modules/valibot"));
  const program = `
    import { connect } from "metalraft/client";
    import { callHandler, defineMachine, startReplica } from "metalraft/replica";
    import * as v from "valibot";
    const replica = await startReplica(news);
    const handler = callHandler(replica, { calls: ["articles"], authorize: (_, { context }) => context });
    const [phone, laptop] = ["phone", "laptop"].map((sessionId) =>
      connect("http://news.example", { fetch: (url, init) => handler(new Request(url, init), { userId: "ada", sessionId }) }));
    for (const [client, id] of [[phone, "phone"], [laptop, "ada"]]) {
      const live = client.watch.articles();
      await live.next();
      await replica.commands.revoke(id);
      await live.next().catch(({ code, message, stack }) => console.log(id, code, message, stack.includes("checkAccess")));
    }
    await replica.stop();`;
  const output = await reader.run(snippet("reference/handlers", "checkAccess"), program);
  for (const id of ["phone", "ada"]) expect(output).toContain(`${id} revoked Please log in again false`);
});

test("applications.md: clients spread over the members, and follow a query with tags", async () => {
  const block = (phrase: string) => snippet("applications", phrase);
  const program = `
    import { connect } from "metalraft/client";
    import { callHandler, defineMachine, startReplica } from "metalraft/replica";
    const replica = await startReplica(chat);
    const handler = callHandler(replica, { calls: true, authorize: () => true });
    const urls = ["http://a.example", "http://b.example", "http://c.example"], asked = new Set();
    globalThis.fetch = (url, init) => asked.add(new URL(url).origin) && handler(new Request(url, init));
    async function visit(client, room) {
      const live = client.watch.messages(room);
      await live.next();
      await client.commands.post({ room, text: "hello" });
      console.log(room, ...(await live.next()).value);
      client.close();
    }
    for (let room = 0; room < 100 && asked.size < 3; room++) { ${snippet("reference/calls", "shuffled")} await visit(client, room); }
    console.log(asked.size, "members");
    globalThis.document = Object.assign(new EventTarget(), { baseURI: urls[0] });
    ${block("pauseWhenHidden")}
    await visit(client, "tab");
    await replica.stop();`;
  const output = await new Reader().run(block('name: "chat"'), program);
  for (const line of ["0 hello", "3 members", "tab hello"]) expect(output).toContain(line);
});

test("applications.md: a machine in two files keeps its types", async () => {
  const reader = new Reader({
    valibot: join(ROOT, "node_modules/valibot"),
    "@types/node": join(ROOT, "node_modules/@types/node"),
  });
  const main = `
    import { startReplica } from "metalraft/replica";
    import office from "./machine.js";
    const replica = await startReplica(office);
    const held: number = await replica.commands.hold({ seat: "A1" }, { caller: "ada" });
    // @ts-expect-error
    console.log(held, await replica.commands.hold({ seat: 5 }).catch(({ name }) => name));
    await replica.stop();`;
  const [holds, machine] = [snippet("applications", "// holds.ts"), snippet("applications", "// machine.ts")];
  reader.write("package.json", '{ "type": "module" }');
  await checkTypes(reader.directory, { "holds.ts": holds, "machine.ts": machine, "main.ts": main });
  reader.write("holds.js", transformSync(holds, { loader: "ts" }).code);
  reader.write("machine.js", transformSync(machine, { loader: "ts" }).code);
  expect(await reader.run(main)).toBe("1 InputError");
});

test("applications.md: a daily command begins at 9:00 in Berlin, before and after the clocks change", async () => {
  const surroundings = `
    let now = Date.UTC(2027, 2, 27), lastDay = "";
    Date.now = () => now;
    async function daily({ day }) {
      if (day > lastDay) console.log((lastDay = day), "at", new Date(now).toISOString().slice(11, 16));
    }
    const replica = { isLeader: true, commands: { daily } };
    function setInterval(tick, ms) {
      for (; now < Date.UTC(2027, 2, 29); now += ms) tick();
      return { unref() {} };
    }`;
  const output = await new Reader().run(surroundings, snippet("applications", "Europe/Berlin"));
  expect(output.match(/\S+ at \S+/g)).toEqual(["2027-03-27 at 08:00", "2027-03-28 at 07:00"]);
});
