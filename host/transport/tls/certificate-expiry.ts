/** Notices when a node's certificates end soon. After that, no connection can be made any more. */

import type { X509Certificate } from "node:crypto";
import type { SecureContextOptions } from "node:tls";
import { isSignedBy, textOf } from "./own-certificate.js";
import { certificatesIn, isIntermediate } from "./pem.js";

const DAY_MS = 86_400_000;
const LOOK_MS = DAY_MS / 24;
const SOON_DAYS = 30;

export interface CertificateExpiryMonitorOptions {
  readonly current: () => SecureContextOptions;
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
 * is one of the node's own chain, an intermediate without a renewal, or the last of the trusted authorities.
 */
export function expiryOf({ ca, cert }: SecureContextOptions): number {
  const authorities = certificatesIn(textOf(ca));
  const chain = certificatesIn(textOf(cert));
  if (authorities.length === 0) return Math.min(...chain.map(endOf));
  const [own, ...between] = chain;
  // Its authority has expired, and so is no longer listed.
  if (own !== undefined && !isSignedBy(authorities, own, between)) return Date.now();
  const lastEnd = (certificates: readonly X509Certificate[]) => Math.max(...certificates.map(endOf));
  const renewedEnd = ({ subject }: X509Certificate) => lastEnd(authorities.filter((one) => one.subject === subject));
  return Math.min(...chain.map(endOf), ...authorities.filter(isIntermediate).map(renewedEnd), lastEnd(authorities));
}

function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}
