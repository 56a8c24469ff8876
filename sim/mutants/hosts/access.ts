/** Mutants that let a stranger in. */

import type { HostMutant } from "../mutant.js";

const EXPOSURE = "tests/host/transport/exposure.test.ts";
const SECRET = "tests/host/transport/secret.test.ts";
const INTERMEDIATES = "tests/host/transport/intermediates.test.ts";
const SERVER = "tests/host/server/lifecycle/tls-settings.test.ts";
const CREDENTIALS = "host/transport/tls/credentials.ts";

// biome-ignore format: a table
const ROWS = [
  ["raft-port-is-open", "A Raft port beyond loopback needs TLS or consent.",
    "host/transport/tcp/tcp.ts", "expectTls(options, policy, options.insecure);", "", EXPOSURE],
  ["http-port-is-open", "A server's HTTP port beyond loopback needs TLS or consent.",
    "host/server/server.ts", "expectTls(config.http, this.tls, insecure);", "void insecure;", EXPOSURE],
  ["optional-tls-counts", "A port that still accepts plain text is not protected.",
    "host/transport/exposure.ts", "isProtected: tls.isRequired", "isProtected: tls.accepting !== undefined", SECRET],
  ["plain-peers-stay", "A node that requires TLS refuses a plain peer.",
    "host/transport/tcp/listener.ts", "isRequired ? secured :", "false ? secured :", SECRET],
  ["first-step-dials-tls", "A node dials TLS only once all others accept it.",
    "host/transport/tls/mode.ts", 'mode === "accept" ? undefined : credentials', "credentials", SECRET],
  ["any-secret-fits", "Another secret gives another authority.",
    "host/transport/tls/secret.ts", 'hkdfSync("sha256", secret,', 'hkdfSync("sha256", KEY_LABEL,', SECRET],
  ["short-secret", "A secret that could be guessed is refused.",
    "host/transport/tls/secret.ts", "length < MIN_SECRET_LENGTH", "length < 1", SECRET],
  ["expired-authority-is-loaded", "An expired intermediate admits nobody.",
    CREDENTIALS, "trustIn(withoutInvalid(authorities))", "trustIn(authorities)", INTERMEDIATES],
  ["expiry-needs-a-restart", "A running node follows the dates of its authorities.",
    CREDENTIALS, "    this.#followDates();\n", "", INTERMEDIATES],
  ["anonymous-before-users", "Beyond loopback, anonymous clients get in only once there are users.",
    "host/server/server.ts", "mayBeOpen(http.host, insecure)", "mayBeOpen(http.host, true)", SERVER],
] as const;

export const ACCESS_MUTANTS: readonly HostMutant[] = ROWS.map(([name, rule, file, text, instead, test]) => ({
  name: `access-${name}`,
  rule,
  file,
  text,
  instead,
  tests: [test],
}));
