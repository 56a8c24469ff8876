/** Recognizes the protocol of a connection by its first bytes. */

import type { Socket } from "node:net";

export type Protocol = "http/1.1" | "http/2" | "tls";

/**
 * The beginning of every HTTP/2 connection. No method of HTTP/1.1 begins like this, nor may one ever (RFC 9113,
 * 11.6).
 */
const PREFACE = Buffer.from("PRI ");
/** The type of a TLS record that contains a handshake. */
const TLS_HANDSHAKE = 22;

/** The protocol that a connection's first bytes show; undefined while both versions of HTTP are still possible. */
export function protocolOf(first: Uint8Array): Protocol | undefined {
  if (first[0] === TLS_HANDSHAKE) return "tls";
  const known = Math.min(first.length, PREFACE.length);
  for (let i = 0; i < known; i++) if (first[i] !== PREFACE[i]) return "http/1.1";
  return known < PREFACE.length ? undefined : "http/2";
}

/**
 * Waits for the first bytes, and puts them back, so that the next reader gets the connection from its start. The
 * connection is then paused, and its new owner resumes it. A connection that sends nothing in time is closed.
 * The caller handles the socket's errors.
 */
export function sniff(socket: Socket, timeoutMs: number, onProtocol: (protocol: Protocol) => void): void {
  let held: Buffer | undefined;
  const close = () => socket.destroy();
  const timer = setTimeout(close, timeoutMs);
  const look = (chunk: Buffer) => {
    held = held === undefined ? chunk : Buffer.concat([held, chunk]);
    const protocol = protocolOf(held);
    if (protocol === undefined) return;
    release();
    socket.pause();
    socket.unshift(held);
    onProtocol(protocol);
  };
  const release = () => {
    clearTimeout(timer);
    socket.off("data", look).off("end", close).off("close", release);
  };
  socket.on("data", look).on("end", close).on("close", release);
}
