/** Notices when a node's certificates end soon. After that, no connection can be made any more. */

import type { SecureContextOptions } from "node:tls";
import { certificatesIn } from "./pem.js";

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

/** When the node's certificate or the last trusted authority expires, in ms since 1970; infinite if unknown. */
export function expiryOf({ ca, cert }: SecureContextOptions): number {
  const [own = Number.POSITIVE_INFINITY] = endsIn(cert);
  const authorities = endsIn(ca);
  return authorities.length === 0 ? own : Math.min(own, Math.max(...authorities));
}

function endsIn(pem: SecureContextOptions["ca"]): number[] {
  return certificatesIn([pem].flat().join("\n")).map(({ validTo }) => Date.parse(validTo));
}
