/** Scrolls a new element into view. On a phone it may appear outside the visible area. */

import { useEffect, useRef } from "preact/hooks";

/** @param what the element is scrolled into view again whenever this value changes */
export function useInSight<Element extends HTMLElement = HTMLElement>(what: unknown) {
  const shown = useRef<Element>(null);
  useEffect(() => shown.current?.scrollIntoView({ block: "nearest" }), [what]);
  return shown;
}
