/**
 * The HTTP client for a cluster's administration. Any node takes any request, so the given nodes are tried one after the
 * other until one responds.
 */

import { type ClientRequest, request as httpRequest, type IncomingMessage, type OutgoingHttpHeaders } from "node:http";
import * as v from "#included/valibot";
import { codeOf, reasonOf } from "../base/fs-errors.js";
import { UsageError } from "../base/usage-error.js";
import { TransportError } from "../traits/transport.js";
import { formatAddress, parseAddress, type SocketAddress } from "../transport/address.js";
import { Dialer } from "../transport/dialer.js";
import type { CredentialSource } from "../transport/tls/credentials.js";
import {
  type ErrorBody,
  errorSchema,
  IDENTITY_HEADER,
  MEMBERS_PATH,
  type MembersBody,
  MISDIRECTED,
  membersSchema,
} from "./admin-body.js";
import { BASE_HEADER, TIMEOUT_HEADER } from "./headers.js";

/** Longest response that is read, in bytes: a configuration has at most 64 members of a few hundred bytes. */
export const MAX_RESPONSE_BYTES = 1 << 20;
/** The ms that a node may take to respond: longer than its default limit for a request. */
const RESPONSE_TIMEOUT_MS = 10_000;
/** The ms that a node may take to list the members. Without a leader it would wait, and another node may know one. */
const LIST_TIMEOUT_MS = 1500;
/** The least ms for another attempt at a write. With less, an error would come too late to rule out an effect. */
export const MIN_WRITE_MS = 250;
/** The fraction of the client's time limit within which the node is told to respond. */
const RESPONSE_SHARE = 0.9;
/** Matches the error codes for certificates that no trusted authority has signed. */
const STRANGE_AUTHORITY = /^(UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|(DEPTH_ZERO_)?SELF_SIGNED|CERT_SIGNATURE_FAILURE)/;
/** The HTTP status after which a request may be tried again. */
const UNAVAILABLE = 503;

/** The prefix of the error text for a node that has neither responded nor refused the connection. */
export const TIMED_OUT = "no answer within";

export interface AdminRequest {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  readonly body?: unknown;
  /** The index of the configuration that a membership change is based on. See {@link BASE_HEADER}. */
  readonly base?: number;
  /** The node sets no time limit for this request, so {@link RESPONSE_TIMEOUT_MS} does not shorten the caller's. */
  readonly isLongRunning?: boolean;
}

export type AdminReply =
  | { readonly kind: "done"; readonly body: unknown }
  | { readonly kind: "refused"; readonly status: number; readonly body: ErrorBody }
  /** No node gave a response, but one of them may have carried out the request. */
  | {
      readonly kind: "silent";
      readonly reason: string;
      /** Each node's address, and the result of asking it. */
      readonly problems: readonly string[];
      /** Whether nothing listens at any of the addresses. */
      readonly isNobodyThere: boolean;
      /** Whether a request that may change something has reached a node. */
      readonly mayBeDone: boolean;
    };

/** A node's error text for clients that do not log in. */
const NOBODY = "this cluster has users: say who you are";

/** This process's TLS credentials for its requests to nodes; undefined if they use no TLS. */
let identity: CredentialSource | undefined;

/** Makes all requests of this process use TLS with these credentials; with undefined, they use no TLS. */
export function identifyAs(credentials: CredentialSource | undefined): void {
  identity = credentials;
}

/** A user's name and password. */
export interface Login {
  readonly name: string;
  readonly password: string;
}

/** The header "authorization" of a user's requests, over HTTP and gRPC alike (RFC 7617). */
export function authorization({ name, password }: Login): string {
  return `Basic ${Buffer.from(`${name}:${password}`).toString("base64")}`;
}

/** The header "authorization" of this process's requests. */
let credential: string | undefined;

/** Makes all requests of this process log in as this user; with undefined, as no user. */
export function logInAs(login: Login | undefined): void {
  credential = login && authorization(login);
}

/** Makes all requests of this process carry a bearer token. */
export function presentToken(token: string): void {
  credential = `Bearer ${token}`;
}

/** The headers with this process's login or bearer token, for HTTP and gRPC alike. */
export function userHeaders(): Readonly<Record<string, string>> {
  return credential === undefined ? {} : { authorization: credential };
}

/** The error body of etcd's API. */
const etcdErrorSchema = v.pipe(
  v.object({ code: v.number(), message: v.string(), reason: v.optional(v.string()) }),
  v.transform(({ message, reason }): ErrorBody => {
    return { error: "refused", message: reason ?? message.replace(/^etcdserver: /, ""), definite: false };
  }),
);

interface HttpRequest extends Pick<AdminRequest, "method" | "path"> {
  readonly headers: Readonly<Record<string, string | number>>;
  readonly body: string;
}

interface HttpResponse {
  readonly status: number;
  readonly text: string;
}

/**
 * Sends one request to one node. Rejects if there is no response within `timeout` ms: with an {@link UnsentError} if
 * nothing was sent.
 */
export type AdminTransport = (node: SocketAddress, request: HttpRequest, timeout: number) => Promise<HttpResponse>;

/** The address of a node. One that a user did not name comes with the identity of the cluster that listed it: it may be stale. */
export interface NodeAddress extends SocketAddress {
  readonly identity?: string | undefined;
  /** Only on a default address: a sentence that says where else a node may be. */
  readonly hint?: string;
}

/** The advice if none of these nodes answers. */
export function nodeAdvice([first]: readonly NodeAddress[]): string {
  return `name one that runs with --node${first?.hint === undefined ? "" : `. ${first.hint}`}`;
}

/** The HTTP addresses in a list of members. */
export function addressesIn({ identity, members }: MembersBody): NodeAddress[] {
  return members.flatMap(({ http }) => usable(http)).map((address) => ({ ...address, identity }));
}

/** The headers that make a node of another cluster refuse a request. */
export function identityHeaders({ identity }: NodeAddress): Readonly<Record<string, string>> {
  return identity === undefined ? {} : { [IDENTITY_HEADER]: identity };
}

export class AdminClient {
  /**
   * @param nodes HTTP addresses, at least one; the first that answers is asked first from then on.
   * @param adminTransport by default, a new connection for each request, with the identity and login of this process
   */
  constructor(
    private readonly nodes: NodeAddress[],
    private readonly adminTransport: AdminTransport = overNewConnection,
  ) {}

  /** Tries one node after the other until one answers or refuses for good. Never rejects. `timeoutMs` is in ms, for each
   * node. */
  async send(asked: AdminRequest, timeoutMs = RESPONSE_TIMEOUT_MS): Promise<AdminReply> {
    const problems: string[] = [];
    let isNobodyThere = true;
    let mayBeDone = false;
    let refused: AdminReply | undefined;
    for (const node of [...this.nodes]) {
      try {
        const timeout = Math.max(1, asked.isLongRunning ? timeoutMs : Math.min(timeoutMs, RESPONSE_TIMEOUT_MS));
        const reply = parseResponse(await this.adminTransport(node, httpRequestOf(node, asked, timeout), timeout));
        if (reply.kind === "refused" && reply.status === MISDIRECTED) throw new UnsentError(reply.body.message);
        // A node that was removed or cut off knows no leader, but another one may.
        if (reply.kind === "refused" && reply.status === UNAVAILABLE && reply.body.definite) refused = reply;
        else {
          this.#prefer(node);
          return reply;
        }
      } catch (error) {
        const { host, port } = node;
        problems.push(`${formatAddress(host, port)}: ${whyUnanswered(error)}`);
        isNobodyThere &&= error instanceof UnsentError && codeOf(error.cause) === "ECONNREFUSED";
        // The request may have been carried out, so another node is tried only if repeating it has no effect.
        mayBeDone = !(error instanceof UnsentError) && asked.method !== "GET";
        if (mayBeDone) break;
      }
    }
    if (refused !== undefined) return refused;
    const reason = `no node answers (${problems.join("; ")}): ${nodeAdvice(this.nodes)}`;
    return { kind: "silent", reason, problems, isNobodyThere, mayBeDone };
  }

  /** The members as the leader lists them, or as the node that answers has them. */
  async members(
    timeoutMs: number,
    consistency: "leader" | "local" = "leader",
  ): Promise<MembersBody | Exclude<AdminReply, { kind: "done" }>> {
    const path = consistency === "leader" ? MEMBERS_PATH : `${MEMBERS_PATH}?consistency=${consistency}`;
    const reply = await this.send({ method: "GET", path }, Math.min(timeoutMs, LIST_TIMEOUT_MS));
    return reply.kind === "done" ? parseBody(membersSchema, reply.body) : reply;
  }

  /** Adds addresses to the nodes that may be tried. */
  learn(nodes: readonly NodeAddress[]): void {
    for (const node of nodes) {
      const known = this.nodes.some(({ host, port }) => host === node.host && port === node.port);
      if (!known) this.nodes.push(node);
    }
  }

  #prefer(node: SocketAddress): void {
    this.nodes.splice(this.nodes.indexOf(node), 1);
    this.nodes.unshift(node);
  }
}

/** Parses a member's HTTP address into a list of one; the list is empty if the address is missing or malformed. */
export function usable(http: string | null): SocketAddress[] {
  if (http === null) return [];
  try {
    return [parseAddress(http)];
  } catch (error) {
    if (error instanceof TransportError) return [];
    throw error;
  }
}

/** Why a node gave no response. OpenSSL's error texts are not meant for users. */
export function whyUnanswered(error: unknown): string {
  const code = codeOf(error instanceof UnsentError ? error.cause : error) ?? "";
  if (code === "EPROTO")
    return "it refuses TLS, as nodes without certificates do: leave out https://, --certs and --ca";
  if (STRANGE_AUTHORITY.test(code)) return "its certificate is of an authority that --certs or --ca does not name";
  return reasonOf(error);
}

/** A request failed before any of it was sent. */
export class UnsentError extends Error {
  override readonly name = "UnsentError";
}

/** Sends a request to one node. Rejects if it gives no response. `timeoutMs` is in ms. */
export function askNode(
  node: SocketAddress,
  asked: AdminRequest,
  timeoutMs = RESPONSE_TIMEOUT_MS,
): Promise<AdminReply> {
  return new AdminClient([node]).send(asked, timeoutMs);
}

/** The error that ends a command without a usable response. */
export function failureOf(reply: Exclude<AdminReply, { kind: "done" }>): UsageError {
  if (reply.kind === "silent") return new UsageError(reply.reason, "no answer");
  return refusedWith(reply.body);
}

/** Turns a node's error response into a UsageError, with a hint for the command line. */
export function refusedWith({ error, message }: Pick<ErrorBody, "error" | "message">): UsageError {
  return new UsageError(message === NOBODY ? `${message} with --user NAME` : message, error);
}

/**
 * Parses the body of a response.
 * @throws {UsageError} if the body has another format, because another program answers there.
 */
export function parseBody<Output>(schema: v.GenericSchema<unknown, Output>, body: unknown): Output {
  const result = v.safeParse(schema, body);
  if (result.success) return result.output;
  throw new UsageError(
    `the answer is not that of a metalraft node (${result.issues[0].message}): is it another program?`,
  );
}

/**
 * Begins a request to one node, on a new connection. The caller must end it. `opened` resolves once connected.
 * @throws {UnsentError} if this runtime cannot send it safely
 */
export function requestTo(
  node: SocketAddress,
  { method, path }: Pick<AdminRequest, "method" | "path">,
  headers: OutgoingHttpHeaders,
  onResponse: (response: IncomingMessage) => void,
): { readonly asked: ClientRequest; readonly opened: Promise<void> } {
  const dialer = new Dialer(identity);
  const problem = dialer.checkHttp();
  if (problem !== undefined) throw new UnsentError(problem);
  const to = { host: node.host, port: node.port, createConnection: () => dialer.connect(node) };
  const asked = httpRequest({ ...to, method, path, headers: { ...userHeaders(), ...headers } }, onResponse);
  asked.once("close", () => dialer.close());
  const opened = new Promise<void>((resolve) => {
    asked.once("socket", (socket) => dialer.whenOpen(socket, resolve));
  });
  return { asked, opened };
}

/** Tells a node to respond before this side gives up after `timeoutMs`. */
export function timeoutHeaders(timeoutMs: number): Record<string, number> {
  return { [TIMEOUT_HEADER]: Math.max(1, Math.floor(timeoutMs * RESPONSE_SHARE)) };
}

function httpRequestOf(node: NodeAddress, { base, body, method, path }: AdminRequest, timeout: number): HttpRequest {
  const headers = {
    ...identityHeaders(node),
    ...timeoutHeaders(timeout),
    ...(base === undefined ? {} : { [BASE_HEADER]: base }),
    ...(body === undefined ? {} : { "content-type": "application/json" }),
  };
  return { method, path, headers, body: body === undefined ? "" : JSON.stringify(body) };
}

function overNewConnection(node: SocketAddress, request: HttpRequest, timeoutMs: number): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const { body, method, path } = request;
    const headers = { "content-length": Buffer.byteLength(body), ...request.headers };
    let sent = false;
    const { asked, opened } = requestTo(node, { method, path }, headers, (response) => {
      let text = "";
      response.setEncoding("utf8");
      response.on("data", (part: string) => {
        text += part;
        if (text.length > MAX_RESPONSE_BYTES) asked.destroy(new Error("the answer is much too long"));
      });
      response.once("error", reject);
      response.once("end", () => resolve({ status: response.statusCode ?? 0, text }));
    });
    const timer = setTimeout(() => asked.destroy(new Error(`${TIMED_OUT} ${Math.ceil(timeoutMs)} ms`)), timeoutMs);
    asked.once("close", () => clearTimeout(timer));
    void opened.then(() => (sent = true));
    asked.once("error", (error) => reject(sent ? error : new UnsentError(error.message, { cause: error })));
    asked.end(body);
  });
}

function parseResponse({ status, text }: HttpResponse): AdminReply {
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch {
    body = undefined;
  }
  if (status >= 200 && status < 300) return { kind: "done", body };
  const error = v.safeParse(errorSchema, body);
  if (error.success) return { kind: "refused", status, body: error.output };
  const etcdError = v.safeParse(etcdErrorSchema, body);
  if (etcdError.success) return { kind: "refused", status, body: etcdError.output };
  throw new Error(`HTTP status ${status}, and not from a metalraft node`);
}
