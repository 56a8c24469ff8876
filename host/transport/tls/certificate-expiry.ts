/** Notices when a node's certificates end soon. After that, no connection can be made any more. */

import type { X509Certificate } from "node:crypto";
import type { LoadedCredentials } from "./credentials.js";
import { isSignedBy, textOf } from "./own-certificate.js";
import { certificatesIn, isIntermediate } from "./pem.js";

const DAY_MS = 86_400_000;
const LOOK_MS = DAY_MS / 24;
const SOON_DAYS = 30;

type Certificates = Omit<LoadedCredentials, "context">;

export interface CertificateExpiryMonitorOptions {
  readonly current: () => Certificates;
  /** Called once a day while the certificates are about to expire. */
  readonly onEndingSoon: (end: Date, days: number) => void;
}

export class CertificateExpiryMonitor {
  readonly #options: CertificateExpiryMonitorOptions;
  /** The days that were left at the last warning. */
  #told: number | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: CertificateExpiryMonitorOptions) {
    this.#options = options;
  }

  start(): void {
    this.look();
    this.#timer = setInterval(() => this.look(), LOOK_MS).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  look(now = Date.now()): void {
    const end = expiryOf(this.#options.current());
    const days = Math.floor((end - now) / DAY_MS);
    const told = days < SOON_DAYS ? days : undefined;
    if (told !== undefined && told !== this.#told) this.#options.onEndingSoon(new Date(end), days);
    this.#told = told;
  }
}

/**
 * When a certificate next expires that this node or its clients depend on, in ms since 1970; infinite if unknown. That
 * is one of the node's own chain up to its authority, an intermediate without a renewal, or the last trusted authority.
 */
export function expiryOf({ options: { ca, cert }, listed = textOf(ca) }: Certificates): number {
  const trusted = certificatesIn(textOf(ca));
  const chain = certificatesIn(textOf(cert));
  const [own, ...between] = chain;
  // There may be none: a port for clients can have a public certificate, and trust only a private authority.
  const signers = certificatesIn(listed).filter((one) => own !== undefined && isSignedBy([one], own, between));
  const renewals = trusted
    .filter(isIntermediate)
    .map(({ subject }) => trusted.filter((one) => one.subject === subject));
  const groups = [trusted, signers, ...renewals].filter((group) => group.length > 0);
  return Math.min(...chain.map(endOf), ...groups.map((group) => Math.max(...group.map(endOf))));
}

function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}
