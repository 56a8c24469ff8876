/**
 * Sends requests to boards, and repeats each unchanged until it is answered: a board carries it out once, and gives the
 * same answer each time. There is one request at a time on a lane, so a board needs to remember only the newest.
 * Requests without a free lane wait in order.
 */

import { ASK_LANES, type AskAnswer, type AskKind, AskStatus, decodeAnswer, encodeAsk } from "./udp-ask.js";

/** ms after which a request is repeated: enough for a few commits on flash and a Wi-Fi round trip. */
const REPEAT_MS = 150;
/** Requests that may wait for a lane of one board: more than it handles within a request's time. */
const MAX_WAITING = 128;
/** ms that a request to a leader which has been replaced may still take: that node may know the outcome. */
const GRACE_MS = 500;
const MAX_NUMBER = 0xffffffff;

export interface UdpAskerOptions {
  readonly id: number;
  readonly cluster: bigint;
  /** Sends a datagram's message, or drops it. */
  readonly send: (to: number, message: Uint8Array) => void;
  /** Higher than in all earlier runs of this node, as far as the host can tell. */
  readonly life: number;
}

export interface AskOptions {
  readonly to: number;
  readonly kind: AskKind;
  readonly term: number;
  readonly payload?: Uint8Array;
  /** ms to wait for an answer. */
  readonly timeout: number;
}

/** The outcome of a request. */
export type AskOutcome =
  | { readonly kind: "answered"; readonly answer: AskAnswer /** How often it was sent. */; readonly sent: number }
  /** Nothing was sent, because too many requests wait. */
  | { readonly kind: "busy" }
  /** No answer in time. */
  | { readonly kind: "silent" /** Whether anything was sent. */; readonly sent: number };

interface Waiting {
  readonly asked: AskOptions;
  readonly settle: (outcome: AskOutcome) => void;
  /** -1 while it waits for one. */
  lane: number;
  life: number;
  number: number;
  sent: number;
  timer: NodeJS.Timeout;
  repeat: NodeJS.Timeout | undefined;
}

export class UdpAsker {
  readonly #options: UdpAskerOptions;
  readonly #asks = new Set<Waiting>();
  #life: number;
  #number = 0;

  constructor(options: UdpAskerOptions) {
    this.#options = options;
    this.#life = options.life;
  }

  /** Never rejects. */
  ask(asked: AskOptions): Promise<AskOutcome> {
    const others = [...this.#asks].filter(({ asked: { to } }) => to === asked.to).length;
    if (others >= ASK_LANES + MAX_WAITING) return Promise.resolve({ kind: "busy" });
    return new Promise((resolve) => {
      const ask: Waiting = {
        asked,
        settle: (outcome) => {
          this.#end(ask);
          resolve(outcome);
        },
        ...{ lane: -1, life: 0, number: 0, sent: 0, repeat: undefined },
        timer: setTimeout(() => ask.settle({ kind: "silent", sent: ask.sent }), asked.timeout),
      };
      this.#asks.add(ask);
      this.#begin(ask);
    });
  }

  /** Takes a message for which {@link isAsk} is true. */
  received(message: Uint8Array): void {
    const answer = decodeAnswer(message);
    if (answer === undefined) return;
    for (const ask of this.#asks) {
      const isIts = ask.asked.to === answer.from && ask.lane === answer.lane && ask.number === answer.number;
      if (!isIts || ask.asked.kind !== answer.kind || ask.life !== answer.life) continue;
      if (answer.status === AskStatus.OLD_LIFE) this.#renew(ask, answer.index);
      else ask.settle({ kind: "answered", answer, sent: ask.sent });
      return;
    }
  }

  /** Another leader is known: requests to earlier ones do not wait much longer. */
  leaderChanged(term: number): void {
    for (const ask of this.#asks) {
      if (ask.asked.term === 0 || ask.asked.term >= term) continue;
      clearTimeout(ask.timer);
      ask.timer = setTimeout(() => ask.settle({ kind: "silent", sent: ask.sent }), GRACE_MS);
    }
  }

  /** Ends all pending requests as unanswered. */
  close(): void {
    for (const ask of [...this.#asks]) ask.settle({ kind: "silent", sent: ask.sent });
  }

  /** Uses a free lane of the board; if there is none, the request waits. */
  #begin(ask: Waiting): void {
    const taken = new Set([...this.#asks].filter(({ asked }) => asked.to === ask.asked.to).map(({ lane }) => lane));
    let lane = 0;
    while (taken.has(lane)) lane += 1;
    if (lane >= ASK_LANES) return;
    ask.lane = lane;
    if (this.#number === MAX_NUMBER) {
      this.#life += 1;
      this.#number = 0;
    }
    ask.life = this.#life;
    ask.number = ++this.#number;
    ask.repeat = setInterval(() => this.#send(ask), REPEAT_MS);
    this.#send(ask);
  }

  #send(ask: Waiting): void {
    const { id: from, cluster, send } = this.#options;
    const { kind, payload = new Uint8Array(0), term, to } = ask.asked;
    const { lane, life, number } = ask;
    ask.sent += 1;
    send(to, encodeAsk({ kind, cluster, from, to, term, life, lane, number, payload }));
  }

  /** The clock was set back between two runs of this node. The board has not carried out this request yet, so it is
   * sent again with an incarnation above the one that the board reported. Other pending requests keep theirs, because
   * they may have been carried out. */
  #renew(ask: Waiting, known: number): void {
    this.#life = Math.max(this.#life, known + 1);
    ask.life = this.#life;
    this.#send(ask);
  }

  #end(ask: Waiting): void {
    clearTimeout(ask.timer);
    clearInterval(ask.repeat);
    this.#asks.delete(ask);
    if (ask.lane < 0) return;
    for (const next of this.#asks) {
      if (next.lane >= 0 || next.asked.to !== ask.asked.to) continue;
      this.#begin(next);
      return;
    }
  }
}
