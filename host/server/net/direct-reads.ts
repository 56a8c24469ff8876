/**
 * Takes what a socket receives without the queue of its stream, which takes about 2 us for each piece. The queue is there for readers
 * that pause, so such a reader has to stop this first.
 */

import type { Socket } from "node:net";

/**
 * Calls `take` with each piece. The socket must be paused, and may have data in its queue. The caller resumes it.
 * @returns a function that stops direct reading: later pieces go to the queue again
 */
export function readDirectly(socket: Socket, take: (piece: Buffer) => void): () => void {
  const { push } = socket;
  const direct = (piece: Buffer | null): boolean => {
    if (piece === null) return push.call(socket, null);
    take(piece);
    return true;
  };
  const queued = (piece: Buffer) => {
    // What is in the queue comes first.
    if (socket.readableLength === 0) socket.push = direct;
    take(piece);
  };
  socket.on("data", queued);
  return () => {
    socket.off("data", queued);
    socket.push = push;
  };
}
