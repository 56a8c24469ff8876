/** The credentials of a replica's Raft port or HTTP port, and the notices about their expiry and renewal. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { expectObject } from "../../base/checks.js";
import { type NodeId, TransportError } from "../../traits/transport.js";
import { expectPath } from "../../transport/secrets.js";
import { CertificateExpiryMonitor } from "../../transport/tls/certificate-expiry.js";
import { type CredentialFiles, type CredentialSource, Credentials } from "../../transport/tls/credentials.js";
import { type PemInput, pemOrPath } from "../../transport/tls/pem-input.js";
import { certificateFrom, expectOneSource } from "../../transport/tls/secret.js";
import type { Events } from "../events.js";

export interface PortTls {
  readonly credentials: CredentialSource;
  /** Looks for new files and for the expiry, until the signal is aborted. */
  monitor(signal: AbortSignal): void;
}

/** The options from which a port gets its certificates. */
export interface PortTlsOptions {
  readonly secret?: string | undefined;
  readonly tls?: string | CredentialFiles<PemInput> | CredentialSource | undefined;
  /** The names that a certificate from the secret is valid for. */
  readonly hosts?: readonly string[];
}

export function portTlsOf(
  options: PortTlsOptions,
  id: NodeId,
  port: "Raft" | "HTTP",
  events: Pick<Events, "notice">,
): PortTls | undefined {
  expectOneSource(options);
  const { hosts, secret } = options;
  const tls = secret === undefined ? options.tls : certificateFrom(secret, id, hosts);
  if (tls === undefined) return undefined;
  const subject = `the ${port} port of member ${id}`;
  const onNotice = (message: string, isRefused: boolean) =>
    events.notice({
      kind: isRefused ? "credentials-refused" : "certificates-renewed",
      message: `${subject}: ${message}`,
    });
  const given = typeof tls === "string" ? filesIn(tls, id) : tls;
  expectObject("tls", given);
  const own = "current" in given ? undefined : new Credentials({ ...withOwnCertificate(given), onNotice });
  const credentials = own ?? (given as CredentialSource);
  const expiry = new CertificateExpiryMonitor({
    current: () => credentials.current,
    onEndingSoon: (end) =>
      events.notice({
        kind: "certificates-end",
        message: `${subject}: its certificates expire at ${end.toISOString()}. Renew them (metalraft certs), or new connections will fail`,
      }),
  });
  const monitor = (signal: AbortSignal) => {
    for (const each of [own, expiry]) {
      each?.start();
      signal.addEventListener("abort", () => each?.stop());
    }
  };
  return { credentials, monitor };
}

/** Requires a certificate and a key among the TLS options. Only a client may do without them. */
function withOwnCertificate(inputs: CredentialFiles<PemInput>): CredentialFiles<PemInput> {
  return { ...inputs, cert: pemOrPath("tls.cert", inputs.cert), key: pemOrPath("tls.key", inputs.key) };
}

function filesIn(directory: string, id: NodeId): CredentialFiles {
  expectPath("tls", directory, "give a directory, or { ca, cert, key }");
  const holder = [`node-${id}`, "nodes"].map((name) => join(directory, name)).find((stem) => existsSync(`${stem}.pem`));
  if (holder === undefined && directory.trim() === "")
    throw new TransportError("tls is an empty string: give the directory of the certificates, or leave the option out");
  if (holder === undefined)
    throw new TransportError(
      `tls: ${directory} has neither node-${id}.pem nor nodes.pem: write them with metalraft certs`,
    );
  return { ca: join(directory, "ca.pem"), cert: `${holder}.pem`, key: `${holder}-key.pem` };
}
