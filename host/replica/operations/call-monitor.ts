/** Reports the end of each command and query, for metrics. Without a listener, it costs a call one comparison. */

import { RaftError } from "../../node/errors.js";

export interface CompletedCall {
  readonly kind: "command" | "query";
  readonly name: string;
  /** "rejected": by the machine, or for its input. "failed": the cluster did not run it. "unknown": it may have. */
  readonly outcome: "ok" | "rejected" | "failed" | "unknown";
  readonly ms: number;
}

type Caller<Options> = (input?: unknown, options?: Options) => Promise<unknown>;

export class CallMonitor {
  readonly listeners = new Set<(call: CompletedCall) => void>();

  constructor(private readonly clock: { now(): number }) {}

  wrap<Options>(kind: CompletedCall["kind"], name: string, caller: Caller<Options>): Caller<Options> {
    return (input, options) => {
      if (this.listeners.size === 0) return caller(input, options);
      const begun = this.clock.now();
      const report = (outcome: CompletedCall["outcome"]) => {
        for (const listener of this.listeners) listener({ kind, name, outcome, ms: this.clock.now() - begun });
      };
      return caller(input, options).then(
        (result) => {
          report("ok");
          return result;
        },
        (error: unknown) => {
          if (error instanceof RaftError) report(error.definite ? "failed" : "unknown");
          else report("rejected");
          throw error;
        },
      );
    };
  }
}
