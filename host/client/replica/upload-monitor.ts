/**
 * `fetch` does not report the progress of an upload, so a slow link is as silent as a dead member. Small requests
 * beside the upload tell them apart. Such a probe may itself wait behind the upload, so its silence counts only if a
 * later probe overtakes it.
 */

import { sleep } from "../../base/runtime.js";
import { type Endpoints, sendRequest } from "./endpoints.js";
import { Path } from "./protocol.js";

const PROBE = { method: "OPTIONS", path: Path.SESSIONS, body: new Uint8Array(0) };

/**
 * Probes a member, and calls `onSilence` once it has been silent for `ms` although the link works.
 * @returns a function that stops the probes
 */
export function monitorUpload(endpoints: Endpoints, member: number, ms: number, onSilence: () => void): () => void {
  const stopped = new AbortController();
  const pause = () => sleep(endpoints.runtime, Math.ceil(ms / 3), stopped.signal);
  const probe = (to: number) => {
    const sent = { connection: new AbortController(), hasEnded: false };
    const reply = sendRequest(endpoints, to % endpoints.urls.length, PROBE, 0, sent.connection);
    void reply.then(() => (sent.hasEnded = true));
    return sent;
  };
  const run = async () => {
    await pause();
    while (!stopped.signal.aborted) {
      const own = probe(member);
      const isSilent = () => !own.hasEnded && !stopped.signal.aborted;
      await pause();
      for (let other = member + 1; isSilent(); other++) {
        const later = probe(other);
        await pause();
        later.connection.abort();
        if (!later.hasEnded || !isSilent()) continue;
        stopped.abort();
        onSilence();
      }
      own.connection.abort();
    }
  };
  void run();
  return () => stopped.abort();
}
