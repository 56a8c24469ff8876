// A member that is cut off from the others would keep visitors waiting, although another member could serve them.

/**
 * Returns a getter for an AbortSignal that fires once the member has been unready for a second. A normal election is
 * shorter, so requests wait for the new leader instead of failing.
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
