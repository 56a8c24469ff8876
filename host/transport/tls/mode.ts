/**
 * The states through which a running cluster turns TLS on. All nodes finish one step before any takes the next, so
 * every node accepts whatever another one dials.
 *
 *   state            dials   accepts
 *   no certificate   plain   plain
 *   accept           plain   both
 *   dial             TLS     both
 *   require          TLS     TLS
 */

import { kindOfSecret } from "../../base/checks.js";
import { TransportError } from "../../traits/transport.js";

export const TLS_MODES = ["accept", "dial", "require"] as const;

/**
 * How far a node has turned TLS on. With "accept" it accepts both kinds of connections, with "dial" it also opens its
 * own with TLS, and with "require" it refuses plain text.
 */
export type TlsMode = (typeof TLS_MODES)[number];

/** What a node does in one of these states. */
export interface TlsPolicy<Credentials> {
  /** The credentials for connections that others open; undefined if it accepts no TLS. */
  readonly accepting: Credentials | undefined;
  /** The credentials for the connections that it opens; undefined if those are plain. */
  readonly dialing: Credentials | undefined;
  /** Whether it refuses plain text. */
  readonly isRequired: boolean;
}

/** @throws {TransportError} if the mode is unknown, or there are no credentials for it */
export function tlsPolicyOf<Credentials>(credentials: Credentials | undefined, mode?: TlsMode): TlsPolicy<Credentials> {
  if (mode !== undefined && !TLS_MODES.includes(mode))
    throw new TransportError(`tlsMode is ${kindOfSecret(mode)}: give "accept", "dial" or "require"`);
  if (mode !== undefined && credentials === undefined)
    throw new TransportError(`the TLS mode "${mode}" needs a secret or certificates: give those, or no mode`);
  return {
    accepting: credentials,
    dialing: mode === "accept" ? undefined : credentials,
    isRequired: credentials !== undefined && (mode ?? "require") === "require",
  };
}
