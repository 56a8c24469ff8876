/** A project of `init --login` as a public site: three members, the project's nginx, and a mail service. */

import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { vi } from "vitest";
import { IDS } from "../../e2e/guide/hosts.js";
import type { Lifetime } from "../../support/processes/lifetime.js";
import { freePort } from "../../support/processes/ports.js";
import { Network } from "./network.js";
import { nginxConfiguration } from "./nginx.js";
import { Terminal, TIMEOUT } from "./terminal.js";

const WEBHOOK_OFFSET = 10;
/** The statuses with which the mail service refuses these recipients. */
const REFUSALS: Record<string, number> = { "typo@example.org": 422, "denied@example.org": 401 };

export class Site {
  readonly terminal: Terminal;
  readonly url: string;
  readonly mails: { to: string | null; text: string }[] = [];
  /** Every process of a member so far. */
  readonly processes: ({ id: number } & ReturnType<Terminal["start"]>)[] = [];
  readonly network = new Network();
  #visitors = 0;

  static async create(lifetime: Lifetime): Promise<Site> {
    const site = new Site(await freePort(WEBHOOK_OFFSET + 1 + IDS.length), lifetime);
    const webhook = createServer(async (request, response) => {
      const mail = JSON.parse(await text(request));
      site.mails.push(mail);
      response.writeHead(REFUSALS[mail.to] ?? 200).end();
    });
    lifetime(() => webhook.close());
    await once(webhook.listen(site.port + WEBHOOK_OFFSET, "127.0.0.1"), "listening");
    for (const id of IDS) await site.network.addRelay(id, site.port + 6 + id, site.port + 10 + id, lifetime);
    return site;
  }

  private constructor(
    private readonly port: number,
    lifetime: Lifetime,
  ) {
    this.url = `https://${this.address(0)}`;
    const variables = {
      // Better Auth turns checks off under a test runner's variables. The site must be safe without NODE_ENV too.
      NODE_ENV: undefined,
      TEST: undefined,
      SECRET: randomUUID(),
      PUBLIC_URL: ` "${this.url}/" `,
      WEBHOOK: `http://${this.address(WEBHOOK_OFFSET)}`,
    };
    this.terminal = new Terminal(process.execPath, variables, lifetime);
  }

  /** The proxy has offset 0, and a member's page has its id. */
  address = (offset: number) => `127.0.0.1:${this.port + offset}`;
  admin = (id: number) => this.address(3 + id);

  async start(ids: number[], variables = ""): Promise<void> {
    const members = IDS.map((id) => `${id}=${this.address(6 + id)}`).join();
    for (const id of ids) {
      const own = `ID=${id} MEMBERS=${members} DATA=data/${id} HTTP=${this.address(id)} ADMIN=${this.admin(id)}`;
      const line = `exec env ${own} LISTEN=${this.address(10 + id)} ${variables} node dist/server.js`;
      this.processes.push({ id, ...this.terminal.start(line) });
    }
    const probe = (id: number) => fetch(`http://${this.admin(id)}/readyz`).catch(() => undefined);
    for (const id of ids) await vi.waitUntil(async () => (await probe(id))?.ok, TIMEOUT);
  }

  async stop(ids: number[], signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    await Promise.all(this.processes.filter(({ id }) => ids.includes(id)).map((each) => each.signal(signal)));
  }

  async startProxy(): Promise<void> {
    const { directory } = this.terminal;
    await this.terminal.run("npm run metalraft -- certs --node 1=127.0.0.1");
    const site = readFileSync(join(directory, "deploy/nginx.conf"), "utf8");
    const local = site.replace(/10\.0\.0\.(\d):3000/g, (_, id) => this.address(Number(id)));
    writeFileSync(join(directory, "nginx.conf"), nginxConfiguration(local, this.address(0)));
    this.terminal.start('exec nginx -p "$PWD" -c nginx.conf -e errors.log');
  }

  /** Posts to a route of Better Auth, by default as a new visitor, whom no rate limit has counted. */
  auth(id: number, route: string, body: object, headers: Record<string, string> = {}) {
    const visitor = `192.0.2.${++this.#visitors}`;
    return post(`${this.address(id)}/api/auth/${route}`, body, {
      origin: this.url,
      "x-forwarded-for": visitor,
      ...headers,
    });
  }

  call(id: number, path: string, cookie: string, input: unknown = null) {
    return post(`${this.address(id)}/api/v1/${path}`, input, { cookie });
  }

  /** Waits for a mail with this phrase, and returns its link. */
  async link(recipient: string, phrase: string): Promise<string> {
    const find = () => this.mails.find((mail) => mail.to === recipient && mail.text.includes(phrase));
    return (await vi.waitUntil(find, TIMEOUT)).text.replace(/.* /, "");
  }
}

export async function post(address: string, input: unknown = null, headers: Record<string, string> = {}) {
  const response = await fetch(`http://${address}`, {
    method: "POST",
    headers: { "content-type": "application/json", connection: "close", ...headers },
    body: JSON.stringify(input),
  });
  const [cookie = ""] = response.headers.get("set-cookie")?.split(";") ?? [];
  return { status: response.status, text: await response.text(), cookie };
}
