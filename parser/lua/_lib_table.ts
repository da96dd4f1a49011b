/** The functions of `table`. */
import {
  badArgument,
  checkInteger,
  checkTable,
  checkText,
  checkWritable,
  optionalInteger,
} from "./_arguments.ts";
import { raise } from "./_errors.ts";
import { EMPTY } from "./_loader.ts";
import type { Machine } from "./_machine.ts";
import { isTrue, type LuaFunction, type Operators, typeOf } from "./_operators.ts";
import type { LuaTable } from "./table.ts";

/** The functions by name. */
export function tableLibrary(operators: Operators, machine: Machine): Record<string, LuaFunction> {
  const less = (compare: unknown): (a: unknown, b: unknown) => boolean => {
    if (compare === undefined) {
      return (a, b) =>
        typeof a === "number" && typeof b === "number" ? a < b : operators.less(a, b, 0);
    }
    if (typeof compare !== "function") badArgument(compare, 2, "sort", "function");
    return (a, b) => {
      const result = machine.call(compare as LuaFunction, a, b);
      return isTrue(result instanceof Array ? result[0] : result);
    };
  };
  const each = (entries: Iterable<[unknown, unknown]>, visit: unknown): unknown => {
    if (typeof visit !== "function") badArgument(visit, 2, "foreach", "function");
    for (const [key, value] of entries) {
      const result = operators.callOne(visit, key, value);
      if (result !== undefined) return result;
    }
    return EMPTY;
  };
  return {
    concat: (table, separator, from, to) => {
      checkTable(table, 1, "concat");
      const between = separator === undefined ? "" : checkText(separator, 2, "concat");
      const first = optionalInteger(from, 1, 3, "concat");
      const last = to === undefined ? table.length : checkInteger(to, 4, "concat");
      const parts: string[] = [];
      let size = 0;
      for (let i = first; i <= last; i++) {
        const value = table.get(i);
        if (typeof value !== "string" && typeof value !== "number") {
          raise(`invalid value (${typeOf(value)}) at index ${i} in table for 'concat'`);
        }
        const text = operators.toText(value);
        size += text.length + between.length;
        parts.push(text);
        if ((i & 1023) === 0) machine.spend(1024);
      }
      machine.allocate(size);
      return parts.join(between);
    },
    foreach: (table, visit) => {
      checkTable(table, 1, "foreach");
      return each(table, visit);
    },
    foreachi: (table, visit) => {
      checkTable(table, 1, "foreachi");
      return each(table.toArray().map((value, i) => [i + 1, value] as [unknown, unknown]), visit);
    },
    getn: (table) => {
      checkTable(table, 1, "getn");
      return table.length;
    },
    insert: (...args) => {
      const [table, second, third] = args;
      checkTable(table, 1, "insert");
      checkWritable(table);
      const { length } = table;
      if (args.length === 2) table.set(length + 1, second);
      else if (args.length === 3) {
        const at = checkInteger(second, 2, "insert");
        if (at > length) table.set(at, third);
        else if (at < 1) {
          for (let i = length; i >= at; i--) {
            table.set(i + 1, table.get(i));
            machine.spend(1);
          }
          table.set(at, third);
        } else {
          machine.spend(length - at >> 3);
          table.insert(at, third, length);
        }
      } else raise("wrong number of arguments to 'insert'");
      return EMPTY;
    },
    maxn: (table) => {
      checkTable(table, 1, "maxn");
      machine.spend(table.length);
      let most = 0;
      for (const [key] of table) if (typeof key === "number" && key > most) most = key;
      return most;
    },
    remove: (table, position) => {
      checkTable(table, 1, "remove");
      checkWritable(table);
      const { length } = table;
      const at = optionalInteger(position, length, 2, "remove");
      if (at < 1 || at > length) return EMPTY;
      machine.spend(length - at >> 3);
      return table.remove(at, length);
    },
    setn: (table) => {
      checkTable(table, 1, "setn");
      raise("'setn' is obsolete");
    },
    sort: (table, compare) => {
      checkTable(table, 1, "sort");
      checkWritable(table);
      sort(table, less(compare), machine);
      return EMPTY;
    },
  };
}

/**
 * Sorts with the algorithm of the reference implementation: a comparison that contradicts itself gives the same
 * order there and here, or the same error.
 */
function sort(table: LuaTable, less: (a: unknown, b: unknown) => boolean, machine: Machine): void {
  const values = [undefined, ...table.toArray()];
  const swap = (i: number, j: number): void => {
    const value = values[i];
    values[i] = values[j];
    values[j] = value;
  };
  const ranges: [number, number][] = [[1, values.length - 1]];
  const write = (): void => {
    for (let i = 1; i < values.length; i++) table.set(i, values[i]);
  };
  try {
    for (let range = ranges.pop(); range !== undefined; range = ranges.pop()) {
      let [low, high] = range;
      while (low < high) {
        machine.spend((high - low) >> 3);
        if (less(values[high], values[low])) swap(low, high);
        if (high - low === 1) break;
        const middle = Math.floor((low + high) / 2);
        if (less(values[middle], values[low])) swap(middle, low);
        else if (less(values[high], values[middle])) swap(middle, high);
        if (high - low === 2) break;
        const pivot = values[middle];
        swap(middle, high - 1);
        let i = low;
        let j = high - 1;
        for (;;) {
          while (less(values[++i], pivot)) {
            if (i > high) raise("invalid order function for sorting");
          }
          while (less(pivot, values[--j])) if (j < low) raise("invalid order function for sorting");
          if (j < i) break;
          swap(i, j);
        }
        swap(high - 1, i);
        // The smaller part is sorted first.
        if (i - low < high - i) {
          ranges.push([i + 1, high]);
          high = i - 1;
        } else {
          ranges.push([low, i - 1]);
          low = i + 1;
        }
      }
    }
  } finally {
    write();
  }
}
