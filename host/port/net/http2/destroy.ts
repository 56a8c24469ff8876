/**
 * Destroys a stream or a session of `node:http2` in the next tick of the event loop. Node emits its events, and runs the promises
 * that they resolve, while nghttp2 still reads the frame. A stream that is destroyed then is used after it has been freed
 * (nodejs/node issue 64113).
 */
export function destroySoon(target: { destroy(error?: Error): void }, error?: Error): void {
  setImmediate(() => target.destroy(error));
}
