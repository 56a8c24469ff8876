/** Brings what has just appeared into sight: on a phone it may be above or below what is. */

import { useEffect, useRef } from "preact/hooks";

/** @param what another thing is brought into sight anew */
export function useInSight<Element extends HTMLElement = HTMLElement>(what: unknown) {
  const shown = useRef<Element>(null);
  useEffect(() => shown.current?.scrollIntoView({ block: "nearest" }), [what]);
  return shown;
}
