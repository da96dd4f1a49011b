/**
 * The members of a JSON object, in the order that RedisJSON has: that of their arrival, where the last member takes
 * the place of one that is deleted. Every operation takes constant time, after the first deletion has listed the names.
 */
export class Members<Value> extends Map<string, Value> {
  /** The order, once it differs from that of the `Map`. */
  #order: { names: string[]; places: Map<string, number> } | undefined;

  /** Makes an empty object. */
  constructor() {
    super();
  }

  override set(name: string, value: Value): this {
    if (this.#order !== undefined && !this.has(name)) {
      this.#order.places.set(name, this.#order.names.push(name) - 1);
    }
    return super.set(name, value);
  }

  override delete(name: string): boolean {
    if (!this.has(name)) return false;
    const { names, places } = this.#order ??= this.#list();
    const place = places.get(name)!;
    const last = names.at(-1)!;

    names[place] = last;
    places.set(last, place);
    names.pop();
    places.delete(name);
    return super.delete(name);
  }

  #list(): { names: string[]; places: Map<string, number> } {
    const names = [...super.keys()];
    return { names, places: new Map(names.map((name, place) => [name, place])) };
  }

  override keys(): MapIterator<string> {
    return this.#order?.names.values() ?? super.keys();
  }

  override entries(): MapIterator<[string, Value]> {
    const members = this.#order?.names.map((name): [string, Value] => [name, this.get(name)!]);
    return members?.values() ?? super.entries();
  }

  override [Symbol.iterator](): MapIterator<[string, Value]> {
    return this.entries();
  }
}
