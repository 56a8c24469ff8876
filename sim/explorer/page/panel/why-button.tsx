/** The button that asks for an explanation. */

import type { Topic } from "../../why/explanation.js";

export interface Asking {
  readonly onAsk: (topic: Topic) => void;
}

export function WhyButton({ onAsk, topic, what }: Asking & { readonly topic: Topic; readonly what: string }) {
  return (
    <button type="button" class="ask" aria-label={`Why this ${what}?`} onClick={() => onAsk(topic)}>
      why?
    </button>
  );
}
