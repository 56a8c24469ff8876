/** The credentials of a caller, from the headers and the certificate of any protocol. The authenticator verifies them. */

import type { IncomingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { isNodeCertificate } from "../../transport/tls/node-name.js";
import { isEncrypted, isTrustedPeer } from "../../transport/tls/trust.js";

/**
 * The subject of a certificate that this node's authority has signed: an {@link Identity}, which no password has to
 * prove.
 */
export type Certified =
  | { readonly kind: "node" }
  | { readonly kind: "user"; readonly name: string; readonly since: undefined };

export interface Caller {
  /** "Basic ..." or "Bearer ...", or a token alone, as clients of etcd send it. */
  readonly authorization?: string | undefined;
  readonly certified?: Certified | undefined;
  /** The client's IP address. */
  readonly address?: string | undefined;
  /** The connection's address, if `address` is only claimed by a forwarding node that has no certificate. */
  readonly via?: string | undefined;
}

/** The caller that stands for this program itself. It may do everything. */
export const THIS_NODE: Caller = { certified: { kind: "node" } };

/** Marks a forwarded request, with the id of the node that forwards it: such a request is not forwarded again. */
export const FORWARDED_HEADER = "metalraft-forwarded";
/** The header with a forwarded request's certified caller: "node", or "user:" and the percent-encoded name. */
export const CALLER_HEADER = "metalraft-caller";
/** The header with a forwarded request's client address, so that wrong passwords count against that client. */
const CLIENT_HEADER = "metalraft-client";
/** An IP address, as a socket gives it. */
const ADDRESS = /^[\w.:%-]{2,64}$/;
const NODE = "node";
const USER = "user:";

const certifiedBy = new WeakMap<object, Certified | "nobody">();

/** @param socket of the connection over which the headers came */
export function callerOf(
  socket: Socket | undefined,
  headers: IncomingHttpHeaders,
  address = socket?.remoteAddress,
): Caller {
  const { authorization, token } = headers;
  const certified = certifiedOf(socket);
  const client = headers[CLIENT_HEADER];
  const isRelayed = typeof client === "string" && ADDRESS.test(client) && isFromNode(socket, headers);
  return {
    authorization: authorization ?? (typeof token === "string" ? token : undefined),
    // Only a node may speak for others.
    certified:
      certified?.kind === "node" && headers[FORWARDED_HEADER] !== undefined
        ? parseCertified(headers[CALLER_HEADER])
        : certified,
    address: isRelayed ? client : address,
    via: isRelayed && certified === undefined ? address : undefined,
  };
}

/** Whether a request was forwarded by another node. Without TLS, any client can claim that. */
export function isFromNode(socket: Socket | undefined, headers: IncomingHttpHeaders): boolean {
  if (headers[FORWARDED_HEADER] === undefined) return false;
  const isSecure = socket !== undefined && isEncrypted(socket);
  return !isSecure || certifiedOf(socket)?.kind === "node";
}

/** Headers by which another node learns who the caller is. */
export function callerHeaders({ address, authorization, certified }: Caller): Record<string, string> {
  return {
    ...(authorization === undefined ? {} : { authorization }),
    ...(authorization === undefined || address === undefined ? {} : { [CLIENT_HEADER]: address }),
    ...(certified === undefined ? {} : { [CALLER_HEADER]: formatCertified(certified) }),
  };
}

function formatCertified(certified: Certified): string {
  return certified.kind === "node" ? NODE : `${USER}${encodeURIComponent(certified.name)}`;
}

function parseCertified(text: string | string[] | undefined): Certified | undefined {
  if (text === NODE) return { kind: "node" };
  if (typeof text !== "string" || !text.startsWith(USER)) return undefined;
  try {
    return { kind: "user", name: decodeURIComponent(text.slice(USER.length)), since: undefined };
  } catch {
    return undefined;
  }
}

function certifiedOf(socket: Socket | undefined): Certified | undefined {
  if (socket === undefined || !isEncrypted(socket)) return undefined;
  let known = certifiedBy.get(socket);
  if (known === undefined) {
    known = (isTrustedPeer(socket) ? readCertificate(socket) : undefined) ?? "nobody";
    certifiedBy.set(socket, known);
  }
  return known === "nobody" ? undefined : known;
}

function readCertificate(socket: TLSSocket): Certified | undefined {
  if (isNodeCertificate(socket)) return { kind: "node" };
  // A name that is there several times comes as a list.
  const name: unknown = socket.getPeerCertificate().subject?.CN;
  return typeof name === "string" ? { kind: "user", name, since: undefined } : undefined;
}
