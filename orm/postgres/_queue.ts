interface Link<Item> {
  readonly item: Item;
  next: Link<Item> | undefined;
}

/** A first-in, first-out queue. */
// deno-lint-ignore groundwork/floor -- `Deque` of `@std` adds 7 KB to the bundle of `postgres()`
export class Queue<Item> {
  #first: Link<Item> | undefined;
  #last: Link<Item> | undefined;
  length = 0;

  peekFront(): Item | undefined {
    return this.#first?.item;
  }

  pushBack(item: Item): void {
    const link = { item, next: undefined };
    if (this.#last === undefined) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
    this.length++;
  }

  pushFront(item: Item): void {
    this.#first = { item, next: this.#first };
    this.#last ??= this.#first;
    this.length++;
  }

  popFront(): Item | undefined {
    const item = this.peekFront();
    if (item !== undefined) this.remove(item);
    return item;
  }

  /** Removes an item, and tells whether it was there. The cost grows with its place in the queue. */
  remove(item: Item): boolean {
    let previous: Link<Item> | undefined;
    let link = this.#first;
    while (link !== undefined && link.item !== item) {
      previous = link;
      link = link.next;
    }
    if (link === undefined) return false;

    if (previous === undefined) this.#first = link.next;
    else previous.next = link.next;
    if (link === this.#last) this.#last = previous;
    // A dead link in the old generation would keep all later links alive.
    link.next = undefined;
    this.length--;
    return true;
  }
}
