/** The functions that change the order of an array's first dimension (PostgreSQL 18). */
import { SqlError } from "../sql_error.ts";
import { compareMembers } from "../types/array.ts";
import { SqlArray, type Value } from "../types/mod.ts";
import type { Library } from "./library.ts";
import type { CallSite } from "./registry.ts";

/** `change` takes and returns the items of the first dimension, each as the list of its values. */
export function rearranged(array: SqlArray, change: (items: Value[][]) => Value[][]): SqlArray {
  const [size = 0, ...inner] = array.lengths;
  const width = array.values.length / size;
  const items = change(
    Array.from({ length: size }, (_, i) => array.values.slice(i * width, (i + 1) * width)),
  );

  return items.length === 0
    ? new SqlArray([])
    : new SqlArray(items.flat(1), [items.length, ...inner], array.lowerBounds);
}

function sorter({ args, context }: CallSite) {
  const element = args[0]!.element!;
  return (array: SqlArray, descending = false, nullsFirst = descending) => {
    if (!element.compare && array.lengths[0]! > 1) {
      throw new SqlError(
        "42883",
        `could not identify a comparison function for type ${element.sqlName}`,
      );
    }
    const hasScalars = array.lengths.length === 1;
    const compare = (a: Value[], b: Value[]) => {
      if (hasScalars && (a[0] === null) !== (b[0] === null)) {
        return (a[0] === null) === nullsFirst ? -1 : 1;
      }
      const order = a.reduce<number>(
        (order, value, i) => order || compareMembers(element, value, b[i]!),
        0,
      );
      return descending ? -order : order;
    };
    context.checkInterrupt();
    return rearranged(array, (items) => items.sort(compare));
  };
}

export function defineArrayOrder(core: Library): void {
  const library = core.since(18);
  library.scalar(
    "array_reverse(anyarray) -> anyarray",
    (array) => rearranged(array, (items) => items.reverse()),
  );
  library.generic("array_sort(anyarray) -> anyarray", sorter);
  library.generic(
    "array_sort(array anyarray, descending bool [, nulls_first bool]) -> anyarray",
    sorter,
  );
}
