/**
 * `fetch` does not report the progress of an upload, so a slow link is as silent as a dead member. Small requests
 * beside the upload tell them apart. Such a probe may itself wait behind the upload, so its silence counts only if a
 * later probe overtakes it.
 *
 * A single URL may be a load balancer, so a response there does not speak for the upload's member. But a probe that is
 * as quick as on an idle link shows that the upload no longer fills the link.
 */

import { sleep } from "../../base/runtime.js";
import { type EndpointRequest, type Endpoints, sendRequest } from "./endpoints.js";
import { Path } from "./protocol.js";

const PROBE = { method: "OPTIONS", path: Path.SESSIONS, body: new Uint8Array(0) };
/** A probe has waited in a queue if it takes this many ms longer than the client's quickest request. */
const QUEUE_MS = 50;

export interface UploadLimits {
  /** The ms for which the member may be silent although the link works. */
  readonly silence: number;
  /** The ms for which the link may be idle without a response to the upload. */
  readonly idle: number;
}

/**
 * Probes a member, and calls `onSilence` once it exceeds a limit.
 * @returns a function that stops the probes
 */
export function monitorUpload(
  endpoints: Endpoints,
  member: number,
  { headers }: EndpointRequest,
  limits: UploadLimits,
  onSilence: () => void,
) {
  const { quickestMs = 0, runtime, urls } = endpoints;
  const stopped = new AbortController();
  const pause = () => sleep(runtime, Math.ceil(limits.silence / 3), stopped.signal);
  const giveUp = () => {
    if (stopped.signal.aborted) return;
    stopped.abort();
    onSilence();
  };
  const probe = (to: number) => {
    const sent = { connection: new AbortController(), state: "open" as "open" | "answered" | "failed", isQuick: false };
    const begun = runtime.now();
    const events = { onProgress: () => (sent.state = "answered"), onRetryAfter() {}, onStart() {} };
    void sendRequest(endpoints, to % urls.length, { ...PROBE, headers }, 0, sent.connection, events).then(() => {
      if (sent.state === "open") sent.state = "failed";
      sent.isQuick = runtime.now() - begun < quickestMs + QUEUE_MS;
    });
    return sent;
  };
  const run = async () => {
    let idleSince = runtime.now();
    await pause();
    while (!stopped.signal.aborted) {
      const own = probe(member);
      // A refused connection is no sign of life. But if no other URL does better, `fetch` may be unable to send probes.
      const isSuspect = (other: number) =>
        (own.state === "open" || (own.state === "failed" && other < member + urls.length)) && !stopped.signal.aborted;
      await pause();
      for (let other = member + 1; isSuspect(other); other++) {
        const later = probe(other);
        await pause();
        later.connection.abort();
        if (later.state !== "open" && later.state !== own.state && isSuspect(other)) giveUp();
      }
      own.connection.abort();
      if (!own.isQuick) idleSince = runtime.now();
      else if (runtime.now() - idleSince >= limits.idle) giveUp();
    }
  };
  void run();
  return () => stopped.abort();
}
