/** A server in memory with users, and requests that are theirs. */

import { onTestFinished } from "vitest";
import { GrpcClient } from "../../../../host/server/api/etcd/grpc-client.js";
import { AuthService, PermissionType } from "../../../../host/server/api/etcd/messages.js";
import { startServer } from "../../../../host/server/index.js";

export const bytes = (text: string): Uint8Array => Buffer.from(text);
export const ROOT_PASSWORD = "toor";

export const basic = (name: string, password = name) => ({
  authorization: `Basic ${Buffer.from(`${name}:${password}`).toString("base64")}`,
});
export const AS_ROOT = basic("root", ROOT_PASSWORD);

export type Grant = readonly [kind: keyof typeof PermissionType, key: string, end?: string];

export class ServedUsers {
  readonly #clients: GrpcClient[] = [];

  private constructor(readonly url: string) {}

  /** With the user root, who has to log in from now on as everybody else. */
  static async start(): Promise<ServedUsers> {
    const server = await startServer();
    const served = new ServedUsers(server.url);
    onTestFinished(async () => {
      for (const client of served.#clients) client.close();
      await server.stop();
    });
    const anyone = served.client({});
    await anyone.call(AuthService, "UserAdd", { name: "root", password: ROOT_PASSWORD });
    await anyone.call(AuthService, "UserGrantRole", { user: "root", role: "root" });
    await anyone.call(AuthService, "AuthEnable", {});
    return served;
  }

  /** Over gRPC. */
  client(headers: Readonly<Record<string, string>>): GrpcClient {
    const client = new GrpcClient(this.url, {}, headers);
    this.#clients.push(client);
    return client;
  }

  /** A user whose password is the name, and who has a role of the same name. */
  async add(name: string, ...grants: readonly Grant[]): Promise<void> {
    const root = this.client(AS_ROOT);
    await root.call(AuthService, "UserAdd", { name, password: name });
    await root.call(AuthService, "RoleAdd", { name });
    for (const [kind, key, end = ""] of grants) {
      const perm = { permType: PermissionType[kind], key: bytes(key), rangeEnd: bytes(end) };
      await root.call(AuthService, "RoleGrantPermission", { name, perm });
    }
    await root.call(AuthService, "UserGrantRole", { user: name, role: name });
  }

  /**
   * Over HTTP.
   * @returns the status and the body
   */
  async ask(method: string, path: string, headers: Readonly<Record<string, string>>, body?: string): Promise<string> {
    const response = await fetch(`${this.url}${path}`, { method, headers, ...(body === undefined ? {} : { body }) });
    return `${response.status} ${await response.text()}`;
  }
}
