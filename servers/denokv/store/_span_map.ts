import { partitionPoint } from "../../../_internal/partition_point.ts";
import { compare } from "../_keys.ts";
import type { Span } from "./contract.ts";

function endsAfter({ end }: Span, key: Uint8Array): boolean {
  return end.length === 0 || compare(end, key) > 0;
}

export function contains(span: Span, key: Uint8Array): boolean {
  return compare(span.start, key) <= 0 && endsAfter(span, key);
}

export function overlap(a: Span, b: Span): boolean {
  return endsAfter(a, b.start) && endsAfter(b, a.start);
}

/** Writes a key with a character for each byte, for JSON. Such texts sort as their keys do. */
export function keyText(key: Uint8Array): string {
  let text = "";
  for (let i = 0; i < key.length; i++) text += String.fromCharCode(key[i]!);
  return text;
}

export function keyBytes(text: string): Uint8Array {
  const key = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) key[i] = text.charCodeAt(i);
  return key;
}

/** Spans that do not overlap, in order. An item's start must not change while it is in the map. */
export class SpanMap<Item extends Span & { readonly id: number }> {
  readonly #items: Item[] = [];
  readonly #byId = new Map<number, Item>();

  get items(): readonly Item[] {
    return this.#items;
  }

  get(id: number): Item | undefined {
    return this.#byId.get(id);
  }

  /** Returns the number of items that start before a key or, with `orAt`, at it. */
  #countBefore(key: Uint8Array, orAt: boolean): number {
    return partitionPoint(
      0,
      this.#items.length,
      (at) => compare(this.#items[at]!.start, key) < (orAt ? 1 : 0),
    );
  }

  at(key: Uint8Array): Item | undefined {
    const item = this.#items[this.#countBefore(key, true) - 1];
    return item !== undefined && endsAfter(item, key) ? item : undefined;
  }

  /** Returns the item that has the last key before `end`, which is empty for the end of all keys. */
  before(end: Uint8Array): Item | undefined {
    const count = end.length === 0 ? this.#items.length : this.#countBefore(end, false);
    const item = this.#items[count - 1];
    if (item === undefined || item.end.length === 0) return item;
    return end.length > 0 && compare(item.end, end) >= 0 ? item : undefined;
  }

  overlapping(span: Span): Item[] {
    const first = Math.max(0, this.#countBefore(span.start, true) - 1);
    const end = span.end.length === 0 ? undefined : this.#countBefore(span.end, false);
    return this.#items.slice(first, end).filter((item) => overlap(item, span));
  }

  add(item: Item): void {
    this.#items.splice(this.#countBefore(item.start, false), 0, item);
    this.#byId.set(item.id, item);
  }

  delete(item: Item): void {
    if (this.#byId.get(item.id) !== item) return;
    this.#byId.delete(item.id);
    this.#items.splice(this.#countBefore(item.start, false), 1);
  }
}
