/** Reports the end of each command and query, for metrics. Without a listener, it costs a call one comparison. */

import { RaftError } from "../../node/errors.js";
import type { CallFunction } from "../calls/validation.js";
import { isHandlerError } from "../state/outcome.js";

export interface CompletedCall {
  readonly kind: "command" | "query";
  readonly name: string;
  /** How the call ended. "rejected": by the machine or a schema. "failed": it did not run. "unknown": it may have. */
  readonly outcome: "ok" | "rejected" | "failed" | "unknown";
  readonly ms: number;
}

export class CallMonitor {
  readonly listeners = new Set<(call: CompletedCall) => void>();

  constructor(private readonly clock: { now(): number }) {}

  wrap<Options>(kind: CompletedCall["kind"], name: string, call: CallFunction<Options>): CallFunction<Options> {
    return (input, options) => {
      if (this.listeners.size === 0) return call(input, options);
      const begun = this.clock.now();
      const report = (outcome: CompletedCall["outcome"]) => {
        for (const listener of this.listeners) listener({ kind, name, outcome, ms: this.clock.now() - begun });
      };
      return call(input, options).then(
        (result) => {
          report("ok");
          return result;
        },
        (error: unknown) => {
          if (error instanceof RaftError && !isHandlerError(error)) report(error.definite ? "failed" : "unknown");
          else report("rejected");
          throw error;
        },
      );
    };
  }
}
