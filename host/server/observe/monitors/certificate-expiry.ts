/** Notices when a node's certificates end soon. After that, no connection can be made any more. */

import type { SecureContextOptions } from "node:tls";
import { certificatesIn } from "../../../transport/tls/pem.js";
import type { ServerRuntime } from "../../environment/runtime.js";
import { PeriodicMonitor } from "./periodic-monitor.js";

const DAY_MS = 86_400_000;
const LOOK_MS = DAY_MS / 24;
const SOON_DAYS = 30;

export interface CertificateExpiryMonitorOptions {
  readonly current: () => SecureContextOptions;
  /** Called once a day. */
  readonly onEndingSoon: (end: Date, days: number) => void;
}

export class CertificateExpiryMonitor extends PeriodicMonitor {
  readonly #options: CertificateExpiryMonitorOptions;
  /** The days that were left when it was mentioned last. */
  #told: number | undefined;

  constructor(options: CertificateExpiryMonitorOptions) {
    super(LOOK_MS);
    this.#options = options;
  }

  override start(runtime?: ServerRuntime): void {
    this.look();
    super.start(runtime);
  }

  look(now = Date.now()): void {
    const end = endOf(this.#options.current());
    const days = Math.floor((end - now) / DAY_MS);
    const told = days < SOON_DAYS ? days : undefined;
    if (told !== undefined && told !== this.#told) this.#options.onEndingSoon(new Date(end), days);
    this.#told = told;
  }
}

/** When the own certificate ends, or the last of the authorities that are trusted. */
function endOf({ ca, cert }: SecureContextOptions): number {
  const [own = Number.POSITIVE_INFINITY] = endsIn(cert);
  return Math.min(own, Math.max(...endsIn(ca)));
}

function endsIn(pem: unknown): number[] {
  return typeof pem === "string" ? certificatesIn(pem).map(({ validTo }) => Date.parse(validTo)) : [];
}
