/**
 * The player: the current point in a branch, whether time runs, and its speed. Each frame asks the worker for the scene
 * of its moment. At most one such request is in flight.
 */

import type { Action } from "../actions.js";
import type { BranchView, Cursor } from "../api.js";
import type { Divergence } from "../divergence.js";
import type { Remote } from "../rpc.js";
import type { Scene } from "../scene/scene.js";
import type { Explanation, Topic } from "../why/explanation.js";

/** The selection, which the page shows in detail. */
export type Selection =
  | { readonly node: number }
  | { readonly message: number }
  /** An entry in a node's log. */
  | { readonly entry: number; readonly of: number }
  | null;

/** A branch that is shown beside the current one, for comparison. */
export interface Other {
  readonly branch: number;
  readonly divergence: Divergence;
  readonly scene: Scene | null;
}

export interface PlayerState {
  readonly scene: Scene | null;
  readonly branch: number;
  readonly branches: readonly BranchView[];
  readonly other: Other | null;
  readonly isPlaying: boolean;
  /** The playback speed: simulated ms per real ms. */
  readonly speed: number;
  readonly selection: Selection;
  readonly why: Explanation | null;
  /** The message about the last action, failed or done. */
  readonly notice: string | null;
}

/** The node that is selected; 0 if none is. */
export function nodeIn(selection: Selection): number {
  return selection !== null && "node" in selection ? selection.node : 0;
}

export const SPEEDS = [0.1, 0.25, 0.5, 1, 2, 5, 20, 100] as const;
/** Longest time that one frame makes up for: a page that was hidden does not rush. */
const LONGEST_FRAME = 100;
const NOTICE_TIME = 6000;

export class Player {
  state: PlayerState = {
    scene: null,
    branch: 0,
    branches: [],
    other: null,
    isPlaying: false,
    speed: 1,
    selection: null,
    why: null,
    notice: null,
  };
  /** The number of entries that each log shows. */
  entries = 16;
  /** The last index that the logs show; the newest if undefined. */
  lastIndex: number | undefined;
  #tick = 0;
  #position: number | undefined;
  #last = 0;
  #asking: Promise<void> | null = null;
  #isStale = false;
  #isHalting = false;
  /** Whether an action is in flight. Time stops for it, or a frame would move the run's end past the action. */
  #isActing = false;
  /** Whether another run is being opened. Meanwhile, no scene of the old one is requested. */
  #isOpening = false;
  /** The number of runs that have been opened. */
  runs = 0;
  /** Whether time goes on where the branch ends: a trace stops there until it is asked to go on. */
  #goesOn = false;
  #timer = 0;
  /** The queue of the user's actions. Each begins where the previous one has led, however fast they come. */
  #doing: Promise<unknown> = Promise.resolve();
  readonly #listeners = new Set<() => void>();

  constructor(readonly remote: Remote) {}

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** The moment that the page shows. While a live run plays at its end, the position is left out, as the end moves. */
  get cursor(): Cursor {
    const { branch, isPlaying, scene } = this.state;
    const isGoingOn = isPlaying && this.#goesOn && scene?.position === scene?.length;
    return { branch, tick: this.#tick, position: isGoingOn ? undefined : scene?.position };
  }

  // Navigation.

  /**
   * Lets the worker open another run, and shows it. If that fails, all is as it was.
   * @param open resolves with the point to show, or with undefined for the beginning of the run
   */
  async open(open: (remote: Remote) => Promise<Cursor | undefined>): Promise<void> {
    this.#set({ isPlaying: false });
    this.#isOpening = true;
    try {
      await this.#asking;
      const cursor = await open(this.remote);
      this.#isOpening = false;
      this.runs++;
      this.notify(null);
      await this.enter(cursor);
    } finally {
      this.#isOpening = false;
    }
  }

  /** Shows a run of the worker, from its beginning or from a point. */
  async enter(cursor: Cursor = { branch: 0, tick: 0 }): Promise<void> {
    const branches = await this.remote.branches();
    this.#tick = cursor.tick;
    this.#position = cursor.position;
    this.lastIndex = undefined;
    this.#set({ branch: cursor.branch, branches, selection: null, why: null, other: null, isPlaying: false });
    await this.look();
  }

  /** Goes to the same moment of another branch. */
  async enterAt(branch: number): Promise<void> {
    await this.enter({ branch, tick: this.#tick });
  }

  /** Goes to a tick, or to a position; time stands still then. */
  seek(tick: number, position?: number): void {
    this.#set({ isPlaying: false });
    this.#tick = Math.max(0, tick);
    this.#position = position;
    void this.#enqueue(() => this.look());
  }

  seekPosition(position: number): void {
    this.seek(0, position);
  }

  step(by: 1 | -1): Promise<void> {
    return this.#enqueue(async () => {
      await this.#halt();
      const { position, tick } = await this.remote.step(this.cursor, by);
      this.#tick = tick;
      this.#position = position;
      await this.look();
    });
  }

  #enqueue(act: () => Promise<void>): Promise<void> {
    const done = this.#doing.then(act);
    this.#doing = done.catch(() => undefined);
    return done;
  }

  // Time.

  play(on = !this.state.isPlaying): void {
    if (on === this.state.isPlaying) return;
    if (!on) {
      void this.#halt();
      return;
    }
    const { scene } = this.state;
    const isOver = scene?.violation != null;
    if (on && isOver) this.notify("A rule is broken here, and nothing can follow. Go back, and try something else.");
    this.#position = undefined;
    this.#last = 0;
    this.#goesOn = scene !== null && (scene.steered || scene.position === scene.length);
    this.#set({ isPlaying: on && !isOver });
    if (this.state.isPlaying) requestAnimationFrame(this.#frame);
  }

  setSpeed(speed: number): void {
    this.#set({ speed });
  }

  /** Stops time once everything due by now has happened, so that the next action is taken at the branch's end. */
  async #halt(): Promise<void> {
    if (!this.state.isPlaying) return;
    this.#isHalting = true;
    this.#set({ isPlaying: false });
    await this.look();
    this.#isHalting = false;
  }

  readonly #frame = (now: number) => {
    if (!this.state.isPlaying) return;
    const passed = this.#last === 0 ? 0 : Math.min(LONGEST_FRAME, now - this.#last);
    this.#last = now;
    if (!this.#isActing) {
      this.#tick += passed * this.state.speed;
      void this.look();
    }
    requestAnimationFrame(this.#frame);
  };

  // Actions.

  /** Takes an action at the current point. Unless that is the end of a branch, a new branch begins. */
  act(action: Action): Promise<void> {
    return this.#enqueue(async () => {
      this.#isActing = true;
      try {
        await this.#asking;
        await this.#act(action);
      } finally {
        this.#isActing = false;
      }
    });
  }

  async #act(action: Action): Promise<void> {
    const { scene } = this.state;
    const cursor = await this.remote.act(this.cursor, action);
    if (cursor === null) {
      this.notify("That is not possible here and now.");
      // Time has passed for it where the run ends: that is still the end.
      if (scene?.position === scene?.length) this.#position = undefined;
      await this.look();
      return;
    }
    const isNew = cursor.branch !== this.state.branch;
    if (isNew) this.notify("From here on it goes differently: this is a new branch.");
    this.#tick = cursor.tick;
    this.#position = cursor.position;
    this.#goesOn = true;
    this.#set({
      branch: cursor.branch,
      branches: await this.remote.branches(),
      why: null,
      ...(isNew && { other: null }),
    });
    await this.look();
    if (this.state.isPlaying) this.#position = undefined;
  }

  // The view.

  select(selection: Selection): void {
    this.#set({ selection, why: null });
    void this.look();
  }

  /** Asks for the explanation of a node's role, vote or commit index. */
  async ask(node: number, topic: Topic): Promise<void> {
    await this.#halt();
    const { branch, scene } = this.state;
    if (scene === null) return;
    this.#set({ why: await this.remote.why(branch, scene.position, node, topic) });
  }

  forgetWhy(): void {
    this.#set({ why: null });
  }

  /** Shows another branch at the same moment; none if it is null. */
  async compareWith(branch: number | null): Promise<void> {
    if (branch === null) {
      this.#set({ other: null });
      return;
    }
    const divergence = await this.remote.compare(this.state.branch, branch);
    this.#set({ other: { branch, divergence, scene: null } });
    await this.look();
  }

  notify(notice: string | null): void {
    clearTimeout(this.#timer);
    this.#set({ notice });
    if (notice !== null) this.#timer = window.setTimeout(() => this.#set({ notice: null }), NOTICE_TIME);
  }

  /** Requests the scene of the current moment from the worker. */
  look(): Promise<void> {
    if (this.#isOpening) return Promise.resolve();
    if (this.#asking === null) this.#asking = this.#ask();
    else this.#isStale = true;
    return this.#asking;
  }

  async #ask(): Promise<void> {
    try {
      do {
        this.#isStale = false;
        const { branch, isPlaying, other, selection } = this.state;
        const stateOf = nodeIn(selection) || undefined;
        const how = {
          runs: (isPlaying || this.#isHalting) && this.#goesOn,
          entries: this.entries,
          lastIndex: this.lastIndex,
          stateOf,
        };
        const scene = await this.remote.look({ branch, tick: this.#tick, position: this.#position, ...how });
        if (branch !== this.state.branch) continue;
        this.#show(scene);
        if (other === null) continue;
        const beside = await this.remote.look({ branch: other.branch, tick: scene.tick, ...how, runs: false });
        if (this.state.other?.branch === other.branch) this.#set({ other: { ...other, scene: beside } });
      } while (this.#isStale);
    } finally {
      this.#asking = null;
    }
  }

  #show(scene: Scene): void {
    if (this.#position !== undefined) this.#tick = scene.tick;
    const isEnd = scene.position === scene.length;
    const isOver = isEnd && (scene.violation !== null || !(this.#goesOn || scene.steered));
    if (isOver && this.state.isPlaying && scene.violation === null) {
      this.notify("The trace ends here. Play lets the cluster go on by itself.");
    }
    this.#set({ scene, isPlaying: this.state.isPlaying && !isOver });
  }

  #set(change: Partial<PlayerState>): void {
    const isNew = (Object.keys(change) as (keyof PlayerState)[]).some((name) => change[name] !== this.state[name]);
    if (!isNew) return;
    this.state = { ...this.state, ...change };
    for (const listener of this.#listeners) listener();
  }
}
