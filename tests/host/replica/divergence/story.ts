/**
 * A random story of members that differ: several episodes, with restarts, partitions, roll-outs and resyncs in between.
 * A command's input says what each member does with it, so the members' states follow from the story alone.
 */

import { expect } from "vitest";
import { CorruptError, defineMachine, type Machine } from "../../../../host/index.js";
import { Deployment } from "../upgrades/deployment.js";

/** The mark of a member on which the command throws. */
const THROWS = "!";
const STEPS = 14;

/** @param isQuiet whether only a comparison of states shows a difference, and no outcome does */
function diaryOf(id: number, isQuiet: boolean, isNext: boolean): Machine {
  const definition = {
    name: "diary",
    atomic: !isQuiet,
    initial: (): string[] => [],
    commands: {
      write(lines: string[], marks: string, { index }: { index: number }) {
        if (marks[id - 1] === THROWS) throw new Error("no template");
        lines.push(`${index}${marks[id - 1]}`);
        return isQuiet ? undefined : lines.join();
      },
    },
    queries: { lines: (lines: string[]) => lines.join() },
  };
  const deployed = defineMachine(definition);
  return (isNext ? defineMachine({ ...definition, version: 2, previous: deployed }) : deployed) as Machine;
}

export class Story extends Deployment {
  readonly steps: string[] = [];
  /** By member, its present state. */
  readonly #states = new Map<number, readonly string[]>();
  /**
   * The states when all members last met. A later difference may pass for an edit or a wrong `previous`, which a member
   * heals by itself.
   */
  #known = new Map<number, readonly string[]>();
  readonly #losses: string[] = [];
  /** The members that run the next release. */
  readonly #upgraded = new Set<number>();
  readonly #isQuiet: boolean;

  constructor(seed: number) {
    super([3, 3, 2, 3, 4, 5][seed % 6] as number, seed);
    this.#isQuiet = this.random.oneIn(4);
    this.keepOutliers();
  }

  /** Tells the story in two parts, each of which ends with a resync. */
  async tell(): Promise<void> {
    await this.#startMissing();
    await this.until(() => this.ids.every((id) => this.member(id).isReady));
    for (const _ of [1, 2]) {
      for (let count = 0; count < STEPS; count++) {
        await this.#step();
        await this.sleep(this.random.pick([0, 20, 300, 1000]));
      }
      await this.#expectOneVerdict();
      await this.#expectRepair();
    }
  }

  async #step(): Promise<void> {
    const { random } = this;
    const id = random.pick(this.ids);
    const steps: Record<string, () => unknown> = {
      write: () => this.#write("."),
      differ: () => this.#write(this.#isQuiet ? "..ab" : `..ab${THROWS}`),
      stop: () => this.stop(id),
      crash: () => this.running.has(id) && this.crash(id),
      restart: () => this.#restart(id, false),
      // The last member would activate the release.
      upgrade: () => this.#upgraded.size < this.ids.length - 1 && this.#restart(id, true),
      isolate: () => this.isolated.add(id),
      heal: () => this.#startMissing(),
      compare: () => this.#compare(),
      meet: () => this.#meet(),
    };
    const name = random.pick([...Object.keys(steps), "write", "differ", "differ", "restart", "upgrade", "meet"]);
    this.steps.push(`${name} ${id}`);
    await steps[name]?.();
    expect(this.#losses).toEqual([]);
  }

  /** Sends a command. During a roll-out, all members do the same with it, so that every `previous` is right. */
  async #write(choices: string): Promise<void> {
    const marks = this.ids.map(() => (this.#upgraded.size > 0 ? "." : this.random.pick([...choices]))).join("");
    const ready = [...this.running.values()].filter(({ id, isReady }) => isReady && !this.isolated.has(id));
    this.steps.push(marks);
    if (ready.length > 0) await this.command(this.random.pick(ready).id, "write", marks).catch(() => undefined);
  }

  async #restart(id: number, isNext: boolean): Promise<void> {
    await (this.running.has(id) && this.random.oneIn(2) ? this.crash(id) : this.stop(id));
    if (isNext) this.#upgraded.add(id);
    else this.#upgraded.delete(id);
    const see = (state: unknown) => this.#see(id, state as string[]);
    await this.start(diaryOf(id, this.#isQuiet, isNext), id, {
      // With the whole log, no member needs the leader's snapshot, which may replace any state.
      capacity: { keepEntries: 1000 },
      stateObserver: { applied: (_, state) => see(state), replaced: (_, state) => see(state) },
    });
  }

  async #startMissing(): Promise<void> {
    this.isolated.clear();
    for (const id of this.ids) if (!this.running.has(id)) await this.#restart(id, false);
  }

  /** A member's state may lack the end of its known state, as during a replay, but must not contradict it. */
  #see(id: number, lines: readonly string[]): void {
    const known = this.#known.get(id) ?? [];
    if (known.some((line, at) => line !== (lines[at] ?? line))) this.#losses.push(`${id}: ${known} became ${lines}`);
    this.#states.set(id, [...lines]);
  }

  async #compare(): Promise<void> {
    const leaders = [...this.running.values()].filter(({ isLeader }) => isLeader);
    await this.settle(Promise.all(leaders.map(({ node }) => node.compareStates())));
    await this.sleep(50);
  }

  /** For each member, its state, or undefined if it serves no calls. */
  #answers(): Promise<(string | undefined)[]> {
    const ask = async (id: number) => String(await this.member(id).queries["lines"]?.());
    const refused = (error: unknown) => (error instanceof CorruptError ? undefined : Promise.reject(error));
    return this.settle(Promise.all(this.ids.map((id) => ask(id).catch(refused))));
  }

  /** Brings all members together with the deployed program, and has them compare their states. */
  async #meet(): Promise<void> {
    for (const id of [...this.#upgraded]) await this.#restart(id, false);
    await this.#startMissing();
    for (const _ of [1, 2]) {
      await this.sleep(1500);
      await this.#compare();
    }
    this.#known = new Map(this.#states);
  }

  /** Exactly one group of equal members serves. It is the majority if there is one, and it outlasts all restarts. */
  async #expectOneVerdict(): Promise<void> {
    await this.#meet();
    const states = this.ids.map((id) => String(this.#states.get(id)));
    const majority = states.find((state) => 2 * states.filter((each) => each === state).length > states.length);
    const answers = await this.#answers();
    const served = majority ?? answers.find((answer) => answer !== undefined);
    expect(served).toBeDefined();
    expect(answers).toEqual(states.map((state) => (state === served ? state : undefined)));
    this.steps.push("restart all");
    await this.stopAll();
    await this.#meet();
    expect([await this.#answers(), this.#losses, this.failures]).toEqual([answers, [], []]);
  }

  /** The operator can still choose any state, and all members then keep it. */
  async #expectRepair(): Promise<void> {
    const from = this.random.pick(this.ids);
    const chosen = this.#states.get(from);
    this.steps.push(`resync ${from}`);
    this.#known.clear();
    await this.settle(this.operationsOf(from).resync(from, 10_000));
    await this.#meet();
    await this.crash(this.random.pick(this.ids));
    await this.#meet();
    expect([await this.#answers(), this.#losses]).toEqual([this.ids.map(() => String(chosen)), []]);
  }
}
