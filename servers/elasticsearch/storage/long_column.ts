/** Reads the exact values of a `long` field, from its columns of doubles and of remainders. */
import { joinLong, type Long } from "../_longs.ts";
import type { Column } from "./column.ts";
import type { Segment } from "./segment.ts";

export class LongColumn {
  readonly #nearest: Column;
  readonly #remainders: Column;

  private constructor(nearest: Column, remainders: Column) {
    this.#nearest = nearest;
    this.#remainders = remainders;
  }

  /** Returns nothing if the field's column of doubles is exact in this segment. */
  static of(segment: Segment, field: string): LongColumn | undefined {
    const remainders = segment.column(field, "remainders");
    return remainders && new LongColumn(segment.column(field)!, remainders);
  }

  /** The values of a document, in ascending order. */
  valuesOf(doc: number): Long[] {
    const nearest = this.#nearest;
    const remainders = this.#remainders;
    const count = nearest.seek(doc);
    remainders.seek(doc);
    const values: Long[] = [];
    for (let i = 0; i < count; i++) {
      const remainder = remainders.values[remainders.start + i]!;
      values.push(joinLong(nearest.values[nearest.start + i]!, remainder));
    }
    return values;
  }
}
