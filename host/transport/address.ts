/**
 * Addresses of the TCP transport: "host:port", an IPv6 host in brackets: "[::1]:7001".
 */

import { isIPv6 } from "node:net";
import { TransportError } from "../traits/transport.js";

export interface SocketAddress {
  /** A name or an IP address, without brackets. */
  readonly host: string;
  /** The port, from 1 to 65535. */
  readonly port: number;
}

/** Longest possible host name (RFC 1035, 2.3.4). */
const MAX_HOST_LENGTH = 253;
export const MAX_PORT = 65535;
/** A host, either in brackets or with the characters allowed in names, then a colon and the digits of the port. */
const ADDRESS = /^(?:\[([^[\]]+)\]|([\w.-]+)):(\d{1,5})$/;

/**
 * Parses an address.
 * @throws TransportError that shows the format of an address.
 * @example
 * const { host, port } = parseAddress("[::1]:7001");
 */
export function parseAddress(text: string): SocketAddress {
  const [, bracketed, plain, digits] = ADDRESS.exec(text) ?? [];
  const host = bracketed ?? plain ?? "";
  const port = Number(digits);
  const wrong =
    host === "" ||
    host.length > MAX_HOST_LENGTH ||
    !(port >= 1 && port <= MAX_PORT) ||
    (bracketed !== undefined && !isIPv6(bracketed));
  if (wrong) {
    const shown = JSON.stringify(text.slice(0, MAX_HOST_LENGTH));
    throw new TransportError(`${shown} is not an address: write host:port, or [host]:port for IPv6, port 1 to 65535`);
  }
  return { host, port };
}

/**
 * Checks that a host to listen on is not in brackets, which belong to addresses with a port. Returns the error message,
 * or undefined.
 */
export function checkBrackets(host: string): string | undefined {
  const [, inner] = /^\[(.*)\]$/.exec(host) ?? [];
  return inner === undefined ? undefined : `the host to listen on is ${host}: write it without brackets, as ${inner}`;
}

/** Whether a host is the usual spelling of all interfaces. It says where to listen, and no peer can connect to it. */
export function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

/** Formats an address so that {@link parseAddress} can read it. */
export function formatAddress(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}
