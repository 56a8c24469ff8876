/** Certificates for tests, in a directory that is removed when the test ends. */

import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSecureContext } from "node:tls";
import { onTestFinished } from "vitest";
import { CLIENT, filesOf, holderOf, makeCertificates } from "../../../host/cli/certs/certs-directory.js";
import { type CredentialSource, Credentials } from "../../../host/transport/tls/credentials.js";

/** An authority with certificates for nodes 1 to 3 and a client. */
export class TestAuthority {
  readonly directory = mkdtempSync(join(tmpdir(), "metalraft-certs-"));

  constructor(days = 1) {
    onTestFinished(() => rmSync(this.directory, { recursive: true, force: true }));
    this.renew(days);
  }

  renew(days = 1): void {
    makeCertificates(this.directory, {
      nodes: ([1, 2, 3, "*"] as const).map((id) => ({ id, hosts: [] })),
      clients: [CLIENT],
      days,
    });
  }

  /** Rewrites the authority's certificate as if a root had issued it that nobody has. */
  makeIntermediate(): X509Certificate {
    const { ca } = this.files(1);
    const der = Buffer.from(new X509Certificate(readFileSync(ca)).raw);
    // The first name in a certificate is that of its issuer.
    der.write("otherroot", der.indexOf("metalraft"));
    const intermediate = new X509Certificate(der);
    writeFileSync(ca, intermediate.toString());
    return intermediate;
  }

  files(holder: number | string) {
    return filesOf(this.directory, typeof holder === "number" || holder === "*" ? holderOf(holder) : holder);
  }

  credentials(holder: number | string, onNotice?: (message: string) => void): Credentials {
    return new Credentials({ ...this.files(holder), onNotice });
  }

  /** Those of files that are not looked at before they are used; perhaps of one who trusts another authority. */
  unchecked(holder: number, trusted: TestAuthority = this): CredentialSource {
    const { cert, key } = this.files(holder);
    const { ca } = trusted.files(holder);
    const options = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
    return { current: { options, context: createSecureContext(options) } };
  }
}
