/** Finds items by their tags. An item leaves the index when it is found, so a busy tag costs nothing until its items are added again. */

import type { CallTags } from "../../../machine/tags.js";

export class TagIndex<Item> {
  readonly #tagsOf = new Map<Item, CallTags>();
  /** The items of each tag. It has no empty sets. */
  readonly #byTag = new Map<string, Set<Item>>();
  readonly #untagged = new Set<Item>();

  get isEmpty(): boolean {
    return this.#tagsOf.size === 0;
  }

  /** Adds an item under its tags. An item that is in the index already keeps the tags that it has. */
  add(item: Item, tags: CallTags): void {
    if (this.#tagsOf.has(item)) return;
    this.#tagsOf.set(item, tags);
    if (tags === "everything") this.#untagged.add(item);
    else for (const tag of tags) this.#byTag.set(tag, (this.#byTag.get(tag) ?? new Set<Item>()).add(item));
  }

  delete(item: Item): void {
    const tags = this.#tagsOf.get(item) ?? [];
    this.#tagsOf.delete(item);
    if (tags === "everything") return void this.#untagged.delete(item);
    for (const tag of tags) {
      const items = this.#byTag.get(tag);
      if (items?.delete(item) === true && items.size === 0) this.#byTag.delete(tag);
    }
  }

  /** Removes and returns the items that match one of the tags. */
  take(tags: CallTags): Item[] {
    const groups =
      tags === "everything" ? [this.#tagsOf.keys()] : [...tags.map((tag) => this.#byTag.get(tag)), this.#untagged];
    const taken: Item[] = [];
    for (const group of groups) {
      for (const item of group ?? []) {
        this.delete(item);
        taken.push(item);
      }
    }
    return taken;
  }
}
