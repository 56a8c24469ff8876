/** The cached lists of moves: one for each pair of a node state and a set of messages in flight to it. */

import { MessageKind } from "../../host/core/abi.js";
import type { MessageSets, Messages } from "./messages.js";
import type { Outcome } from "./outcome.js";
import type { Move, Steps } from "./steps.js";
import { PairMap } from "./tables/pair-map.js";

/** The maximum number of lists of moves that a worker caches. */
const MAX_LISTS = 1 << 20;

/** One change of a world. */
export interface Change {
  /** Position of the node, from 0 on. */
  readonly position: number;
  readonly input: number;
  readonly outcome: Outcome;
  /** The message that the change takes out of flight; 0 if all stay in flight. */
  readonly taken: number;
  /** Whether a message arrives and also stays in flight, which uses up the run's budget for duplicates. */
  readonly isDuplicate: boolean;
}

/** The moves of a node, except those that change nothing. */
export interface MoveList {
  readonly changes: readonly Change[];
  /** The messages of moves that leave the node unchanged: one set for each receiver's position. */
  readonly told: Int32Array;
  /** The acknowledgements among the messages in `told`. */
  readonly acknowledgements: Int32Array;
  /** The number of all moves, including those that change nothing. */
  readonly all: number;
}

export class MoveLists {
  readonly #lists: MoveList[] = [];
  #numbers = new PairMap();

  constructor(
    readonly nodes: number,
    readonly steps: Steps,
    readonly sets: MessageSets,
    readonly messages: Messages,
    /** Whether a message that has arrived may arrive again, any number of times. */
    readonly keepsMessages: boolean,
  ) {}

  /** The moves of a node, by the numbers of its state and of the set of messages in flight to it. */
  of(position: number, local: number, set: number): MoveList {
    const known = this.#numbers.get(local, set);
    if (known >= 0) return this.#lists[known] as MoveList;
    if (this.#lists.length === MAX_LISTS) {
      this.#lists.length = 0;
      this.#numbers = new PairMap();
    }
    const list = this.#make(position, local, this.steps.moves(local, set));
    this.#numbers.set(local, set, this.#lists.push(list) - 1);
    return list;
  }

  #make(position: number, local: number, moves: readonly Move[]): MoveList {
    const changes = moves.flatMap((move) => this.#changesOf(position, local, move));
    const tells = moves.filter(({ outcome }) => this.keepsMessages && outcome.next === local);
    const messages = new Set(tells.flatMap(({ outcome }) => [...outcome.sends]));
    const told = new Int32Array(this.nodes).fill(this.sets.empty);
    for (const message of messages) {
      const to = this.messages.to(message) - 1;
      told[to] = this.sets.add(told[to] as number, message);
    }
    const isReply = (message: number) => this.messages.kind(message) === MessageKind.APPEND_REPLY;
    return { changes, told, acknowledgements: Int32Array.from([...messages].filter(isReply)), all: moves.length };
  }

  #changesOf(position: number, local: number, { input, message, outcome }: Move): Change[] {
    if (outcome.next === 0 && outcome.broken === null) return [];
    const change = { position, input, outcome, taken: 0, isDuplicate: false };
    // Moves that only send messages are applied when a world is closed.
    if (this.keepsMessages) return outcome.next === local ? [] : [change];
    // A delivery without effect is only a loss, which equals an endless delay.
    if (outcome.next === local && outcome.sends.length === 0) return [];
    if (message === 0) return [change];
    return [
      { ...change, taken: message },
      { ...change, isDuplicate: true },
    ];
  }
}
