/** The root component: the running cluster if one of its nodes serves the page, else a simulated one. */

import { useEffect, useState } from "preact/hooks";
import { App } from "./app.js";
import { FailurePage, failureFileIn } from "./failure.js";
import { LiveCluster } from "./live/live-cluster.js";
import { isLive } from "./navigation.js";

export function Root() {
  const [live, setLive] = useState(isLive(location.hash));
  useEffect(() => {
    const listen = () => setLive(isLive(location.hash));
    window.addEventListener("hashchange", listen);
    return () => window.removeEventListener("hashchange", listen);
  }, []);
  const failure = failureFileIn(location.hash);
  if (failure !== undefined) return <FailurePage file={failure} />;
  return live ? <LiveCluster /> : <App />;
}
