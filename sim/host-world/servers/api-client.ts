/**
 * A client's connection to a cluster: requests of `/v1` and of etcd's JSON gateway, each to a member drawn at random.
 */

import { authorization, type Login } from "../../../host/client/node-transport.js";
import type { MemberOutcome } from "../../../host/port/cluster/forwarding.js";
import type { Rng } from "../kernel/rng.js";
import type { Addressee, ServerContext } from "./context.js";
import { type SimRequest, sendRequest } from "./http.js";
import { REQUEST_TIMEOUT_MS } from "./settings.js";

export const ROOT: Login = { name: "root", password: "root's password" };
/** The login of a user who may read and write all keys. */
export const APP: Login = { name: "app", password: "app's password" };
/** The range of all keys. */
export const ALL_KEYS = { key: base64("\0"), range_end: base64("\0") };
/** A client's time limit, which is a little longer than the server may take. */
const CLIENT_TIMEOUT_MS = REQUEST_TIMEOUT_MS + 500;
const MAX_BACKOFF_MS = 300;

export interface KeyValueJson {
  readonly key: string;
  readonly value?: string;
  readonly mod_revision: string;
}

/** The fields of etcd's responses that the clients read. */
export interface EtcdJson {
  readonly header?: { readonly revision?: string };
  readonly kvs?: readonly KeyValueJson[];
  readonly succeeded?: boolean;
  readonly TTL?: string;
  readonly key?: string;
  readonly leases?: readonly unknown[];
  readonly events?: readonly { readonly type?: string; readonly kv: KeyValueJson }[];
  readonly compact_revision?: string;
}

export interface RequestOptions extends Partial<Omit<SimRequest, "method" | "target" | "body">> {
  readonly body?: string;
  /** The member to ask. */
  readonly host?: Addressee;
}

export class ApiClient {
  readonly random: Rng;

  /** `login` is undefined for an anonymous client. */
  constructor(
    private readonly world: ServerContext,
    private readonly members: () => readonly Addressee[],
    private readonly login: Login | undefined,
  ) {
    this.random = world.fork();
  }

  async request(method: string, target: string, options: RequestOptions = {}): Promise<MemberOutcome> {
    const { login, world } = this;
    const members = this.members();
    const { body = "", host = members[this.random.below(Math.max(1, members.length))], ...rest } = options;
    const headers = { ...(login && { authorization: authorization(login) }), ...options.headers };
    const request = { timeout: CLIENT_TIMEOUT_MS, ...rest, method, target, headers, body: Buffer.from(body) };
    const outcome = await sendRequest(world, world.outside, host, request);
    if (login !== undefined && outcome.kind === "answer" && isRefusal(outcome.response)) {
      world.violate("users", `node ${host?.id} refuses ${target} to ${login.name}: ${outcome.response.body}`);
    }
    return outcome;
  }

  /**
   * Calls a method of etcd's API once.
   * @returns undefined if it failed, or if the outcome is unknown
   */
  async etcd(path: string, body: object, options: RequestOptions = {}): Promise<EtcdJson | undefined> {
    const outcome = await this.request("POST", `/v3/${path}`, { ...options, body: JSON.stringify(body) });
    if (outcome.kind !== "answer" || outcome.response.status !== 200) return undefined;
    const json: EtcdJson & { result?: EtcdJson; error?: unknown } = JSON.parse(
      outcome.response.body.toString().split("\n", 1)[0] || '{"error":"no message"}',
    );
    return json.error === undefined ? (json.result ?? json) : undefined;
  }

  /** Repeats an attempt until it has a result. */
  async retry<Result>(attempt: () => Promise<Result | undefined>): Promise<Result> {
    for (;;) {
      const result = await attempt();
      if (result !== undefined) return result;
      await this.backOff();
    }
  }

  backOff(): Promise<void> {
    return this.world.sleep(1 + this.random.below(MAX_BACKOFF_MS));
  }
}

function isRefusal({ body, status }: { readonly body: Buffer; readonly status: number }): boolean {
  return status === 401 || status === 403 || (status >= 400 && body.includes("too many wrong passwords"));
}

export function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

export function fromBase64(encoded = ""): string {
  return Buffer.from(encoded, "base64").toString();
}

export function revisionOf({ header }: EtcdJson): number {
  return Number(header?.revision ?? 0);
}
