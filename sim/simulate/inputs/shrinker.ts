/** Delta debugging for traces of calls. It also simplifies their inputs, by lowering the choices of their generators. */

import { DeltaDebugging, type Search } from "../../base/delta-debugging.js";
import type { Call, Recipe } from "../calls.js";

/** The most choices that one item of a generated list is assumed to take. */
const MAX_ITEM_DRAWS = 4;

export abstract class InputShrinker<Trace extends { readonly rule: string | null }, Part> extends DeltaDebugging<
  Trace,
  Part
> {
  protected abstract callOf(part: Part): Call | undefined;

  /** Whether the budget ended before the search did. */
  get isCutShort(): boolean {
    return this.isSpent;
  }

  protected *simplifyInputs(): Search<Trace> {
    yield* this.#lowerEqualDraws(({ recipe }) => recipe?.shrinks === undefined);
    for (const { id, recipe } of this.#calls().reverse()) {
      if (recipe?.shrinks !== undefined) {
        yield* this.#shrinkArbitrary(id, recipe.shrinks.path);
        continue;
      }
      yield* this.#relink(id);
      yield* this.#lowerEqualDraws((call) => call.id === id);
      for (let at = 0; at < this.#drawsOf(id).length && !this.isSpent; at++) {
        yield* this.#lower(id, at);
        while (yield* this.#dropItem(id, at));
      }
    }
  }

  /** Shrinks an arbitrary's input: takes the first simpler value that fails too, again and again. */
  *#shrinkArbitrary(id: number, start: readonly number[]): Search<Trace> {
    const follow = (path: readonly number[]) =>
      this.#edit(
        (call) => call.id === id,
        () => ({ shrinks: { path, offered: 0 } }),
      );
    yield* follow(start);
    for (let position = 0; !this.isSpent; ) {
      const { offered = 0, path = [] } = this.#recipeOf(id)?.shrinks ?? {};
      if (position >= offered) return;
      position = (yield* follow([...path, position])) ? 0 : position + 1;
    }
  }

  /** Lowers equal choices together, because a bug may need them to stay equal, such as one user in two calls. */
  *#lowerEqualDraws(isChosen: (call: Call) => boolean): Search<Trace> {
    const all = this.#calls().flatMap((call) => (isChosen(call) ? (call.recipe?.draws ?? []) : []));
    for (const value of new Set(all.filter((draw, at) => draw > 0 && all.indexOf(draw) < at)))
      yield* this.#edit(isChosen, ({ draws }) => ({ draws: draws.map((draw) => (draw === value ? 0 : draw)) }));
  }

  /** Lowers one choice of a call's generator, by a binary search that tries 0 first. */
  *#lower(id: number, at: number): Search<Trace> {
    for (let [low, high] = [0, this.#drawsOf(id)[at] ?? 0]; low < high && !this.isSpent; ) {
      const middle = low === 0 ? 0 : Math.floor((low + high) / 2);
      if (yield* this.#withDraws(id, this.#drawsOf(id).toSpliced(at, 1, middle))) high = middle;
      else low = middle + 1;
    }
  }

  /** Treats a choice as the length of a list, and tries to remove the list's first item. */
  *#dropItem(id: number, at: number): Search<Trace, boolean> {
    const draws = this.#drawsOf(id);
    const length = draws[at] ?? 0;
    for (let size = 1; length > 0 && size <= MAX_ITEM_DRAWS && at + length * size < draws.length; size++)
      if (yield* this.#withDraws(id, draws.toSpliced(at, 1 + size, length - 1))) return true;
    return false;
  }

  /** Points each link at the first call of its name, so that later ones become needless. */
  *#relink(id: number): Search<Trace> {
    const calls = this.#calls();
    const byId = (wanted: number) => calls.find((call) => call.id === wanted);
    for (const link of byId(id)?.recipe?.links ?? []) {
      const linked = byId(link);
      const first = calls.find(({ name }) => name === linked?.name)?.id ?? link;
      if (first === link) continue;
      yield* this.#edit(
        (call) => call.id === id,
        ({ links }) => ({ links: links.map((each) => (each === link ? first : each)) }),
      );
    }
  }

  #withDraws(id: number, draws: readonly number[]): Search<Trace, boolean> {
    return this.#edit(
      (call) => call.id === id,
      () => ({ draws }),
    );
  }

  #edit(isChosen: (call: Call) => boolean, edit: (recipe: Recipe) => Partial<Recipe>): Search<Trace, boolean> {
    const parts = this.partsOf(this.trace).map((part) => {
      const call = this.callOf(part);
      if (call?.recipe === undefined || !isChosen(call)) return part;
      return { ...part, recipe: { ...call.recipe, ...edit(call.recipe), isOpen: true } };
    });
    return this.accepts(this.withParts(parts));
  }

  #calls(): Call[] {
    return this.partsOf(this.trace).flatMap((part) => this.callOf(part) ?? []);
  }

  #drawsOf(id: number): readonly number[] {
    return this.#recipeOf(id)?.draws ?? [];
  }

  #recipeOf(id: number): Recipe | undefined {
    const part = this.partsOf(this.trace).find((each) => this.callOf(each)?.id === id);
    return part === undefined ? undefined : this.callOf(part)?.recipe;
  }
}
