/** The deadline of a call, from its header `grpc-timeout`, over gRPC and in the JSON gateway. */

import type { IncomingHttpHeaders } from "node:http";
import { Code, RpcError } from "./status.js";

const TIMEOUT = /^(\d{1,8})([HMSmun])$/;
const UNITS_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };
/** The longest delay of a timer, in ms: 24 days. A later deadline counts as none. */
const MAX_TIMER_MS = 2 ** 31 - 1;

export const DEADLINE_EXCEEDED = new RpcError(Code.DEADLINE_EXCEEDED, "context deadline exceeded");

/** @returns why the header is malformed; undefined if it is valid or missing */
export function checkTimeout({ "grpc-timeout": text }: IncomingHttpHeaders): string | undefined {
  return text === undefined || TIMEOUT.test(String(text)) ? undefined : `grpc: malformed grpc-timeout: ${text}`;
}

/** The timeout in a `grpc-timeout` header, in ms; undefined for none. */
export function timeoutOf({ "grpc-timeout": text }: IncomingHttpHeaders): number | undefined {
  const [, digits, unit = ""] = TIMEOUT.exec(String(text)) ?? [];
  const timeout = Number(digits) * (UNITS_MS[unit] ?? 0);
  return digits === undefined || timeout > MAX_TIMER_MS ? undefined : timeout;
}
