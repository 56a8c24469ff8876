// A member that is cut off from the others would keep visitors waiting, although another member could serve them.

/**
 * Returns a function that gives the current signal, which is aborted once the member has not been ready for a second.
 * That is enough for an ordinary election, so visitors wait for a new leader.
 */
export function watchReadiness(replica: { readonly isReady: boolean }) {
  let controller = new AbortController();
  let failedChecks = 0;
  setInterval(() => {
    failedChecks = replica.isReady ? 0 : failedChecks + 1;
    if (failedChecks >= 10) controller.abort();
  }, 100).unref();
  return () => {
    if (controller.signal.aborted && replica.isReady) controller = new AbortController();
    return controller.signal;
  };
}
