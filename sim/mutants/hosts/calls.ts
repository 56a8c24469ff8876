/** Mutants of calls over HTTP. Each shows a caller something that is not meant for it, or misleads it. */

import type { HostMutant } from "../mutant.js";

const ERRORS = ["tests/host/handler/errors.test.ts"];
const LOGINS = ["tests/host/client/replica/logins.test.ts"];
const RETRIES = ["tests/host/client/replica/command-login.test.ts"];

export const CALL_MUTANTS: readonly HostMutant[] = [
  {
    name: "calls-expose-every-error",
    rule: "Only the name and the code of an unmarked error reach a remote caller.",
    file: "host/handler/call-context.ts",
    text: "this.resources.exposeErrors",
    instead: "true",
    tests: ERRORS,
  },
  {
    name: "calls-forget-the-mark-of-an-error",
    rule: "A stored outcome keeps the mark that its error has inherited.",
    file: "host/replica/state/outcome.ts",
    text: "ERROR_STATUSES[disclosureOf(error)]",
    instead: "ERROR_STATUSES.nothing",
    tests: ERRORS,
  },
  {
    name: "calls-send-the-fields-of-a-stored-http-error",
    rule: "An error of http-errors discloses only its message, also on a retry.",
    file: "host/replica/state/outcome.ts",
    text: "messageOnlyErrors.add(error)",
    instead: "void error",
    tests: ERRORS,
  },
  {
    name: "calls-are-open-without-authorize",
    rule: "A handler of calls refuses to start without authorize.",
    file: "host/handler/call-handler.ts",
    text: "untyped.authorize === undefined",
    instead: "false",
    tests: ["tests/host/handler/authorize.test.ts"],
  },
  {
    name: "calls-share-a-login",
    rule: "A client reads the headers of each call in its caller's context.",
    file: "host/client/replica/options.ts",
    text: 'typeof headers === "function" && !isPage()',
    instead: "false",
    tests: LOGINS,
  },
  {
    name: "calls-share-a-changed-login",
    rule: "Calls share a retry only if their headers are still equal.",
    file: "host/client/replica/login.ts",
    text: ".size === 1",
    instead: ".size > 0",
    tests: LOGINS,
  },
  {
    name: "calls-retry-with-the-present-login",
    rule: "A command's retries have the headers from the time of its call.",
    file: "host/client/replica/client-session.ts",
    text: "headers ?? this.endpoints.headers(),",
    instead: "this.endpoints.headers(),",
    tests: RETRIES,
  },
  {
    name: "calls-take-any-renewed-login",
    rule: "A command with renewed headers runs only for its first caller.",
    file: "host/handler/call-protocol.ts",
    text: "callerId === undefined || callerId ===",
    instead: "true || callerId ===",
    tests: RETRIES,
  },
  {
    name: "calls-trust-the-refusal-of-a-resent-command",
    rule: "In a browser, a refusal that the command itself may have caused is not definite.",
    file: "host/client/replica/client-session.ts",
    text: "!isConstant(reply)",
    instead: "false",
    tests: ["tests/host/client/replica/attempts.test.ts"],
  },
  {
    name: "calls-fill-the-keys-silently",
    rule: "The operator is told before the idempotency keys fill their memory.",
    file: "host/replica/calls/key-limiter.ts",
    text: "hasRoom && share < WARNING_SHARE",
    instead: "hasRoom",
    tests: ["tests/host/replica/calls/keys.test.ts"],
    title: "tells the operator",
  },
];
