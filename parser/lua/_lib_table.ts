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
 * A stable merge sort of a copy. It ends whatever the comparison answers, and one that throws leaves
 * the table as it was.
 */
function sort(table: LuaTable, less: (a: unknown, b: unknown) => boolean, machine: Machine): void {
  machine.spend(table.length);
  let runs = table.toArray();
  let merged = runs.slice();
  const { length } = runs;

  for (let width = 1; width < length; width *= 2) {
    for (let start = 0; start < length; start += 2 * width) {
      const middle = Math.min(start + width, length);
      const end = Math.min(middle + width, length);
      let left = start;
      let right = middle;
      for (let to = start; to < end; to++) {
        const takesRight = left === middle || right < end && less(runs[right], runs[left]);
        merged[to] = runs[takesRight ? right++ : left++];
      }
      machine.spend(end - start);
    }
    [runs, merged] = [merged, runs];
  }

  for (let i = 0; i < length; i++) table.set(i + 1, runs[i]);
}
