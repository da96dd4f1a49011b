/** The two commonest kinds of aggregate state. */
import { checkShape } from "../types/array_literal.ts";
import type { Value } from "../types/type.ts";
import type { Accumulator, Implementation } from "./registry.ts";

class Fold implements Accumulator {
  #state: Value = null;
  #count = 0;

  constructor(readonly combine: Implementation, readonly finish: Implementation | undefined) {}

  add(value: Value): void {
    this.#state = this.#count++ === 0 ? value : this.combine(this.#state, value);
  }

  result(): Value {
    return this.finish && this.#count > 0 ? this.finish(this.#state, this.#count) : this.#state;
  }
}

/** Combines the inputs pairwise; `finish` takes the outcome and their number. NULL without inputs. */
export function folding(combine: Implementation, finish?: Implementation): () => Accumulator {
  return () => new Fold(combine, finish);
}

/** Keeps an item for each input; `finish` takes them and the direct arguments. NULL without inputs. */
export function collecting<T>(
  item: Implementation<T | undefined>,
  finish: (items: readonly T[], ...direct: Parameters<Implementation>) => Value,
): () => Accumulator {
  return () => {
    const items: T[] = [];
    return {
      add(first, second) {
        const kept = item(first, second);
        if (kept !== undefined && items.push(kept) % 65536 === 0) checkShape([items.length]);
      },
      result: (...direct) => items.length === 0 ? null : finish(items, ...direct),
    };
  };
}
