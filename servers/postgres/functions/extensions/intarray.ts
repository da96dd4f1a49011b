/** The extension `intarray` (PostgreSQL 15, appendix F.20), without the type `query_int`. */
import { SqlError } from "../../sql_error.ts";
import { invalidParameter } from "../../types/errors.ts";
import { SqlArray, type Value } from "../../types/type.ts";
import { Library } from "../library.ts";

type List = readonly number[];

function unwrap(value: Value): Value {
  if (!(value instanceof SqlArray)) return value;
  if (value.values.includes(null)) throw new SqlError("22004", "array must not contain nulls");
  return value.values;
}

const ascending = (list: List) => list.toSorted((a, b) => a - b);
const asSet = (list: List) => ascending([...new Set(list)]);

function common(a: List, b: List, isKept = true): List {
  const members = new Set(b);
  return a.filter((one) => members.has(one) === isKept);
}

function sort(list: List, direction = "asc"): List {
  if (/^asc$/i.test(direction)) return ascending(list);
  if (/^desc$/i.test(direction)) return ascending(list).reverse();
  throw invalidParameter('second parameter must be "ASC" or "DESC"');
}

/** A negative start or length counts from the end. */
function subarray(list: List, start: number, length = 0): List {
  const from = start > 0 ? start - 1 : start < 0 ? list.length + start : 0;
  const to = length > 0 ? from + length : list.length + length;
  return list.slice(Math.max(0, from), Math.max(0, to));
}

export function defineIntarray({ registry }: Library): void {
  const library = new Library(registry, "intarray");
  // deno-lint-ignore no-explicit-any
  const define = (signature: string, run: (list: List, ...rest: any[]) => Value) =>
    library.scalar(signature, (...args) => {
      const result = run(...args.map(unwrap) as [List]);
      return Array.isArray(result) ? new SqlArray(result) : result;
    });
  define("# int4[] as icount -> int4", (list) => list.length);
  define("int4[] # int4 as idx -> int4", (list, item) => list.indexOf(item) + 1);
  define("sort(int4[] [, text]) -> int4[]", sort);
  define("sort_asc(int4[]) -> int4[]", ascending);
  define("sort_desc(int4[]) -> int4[]", (list) => sort(list, "desc"));
  define("uniq(int4[]) -> int4[]", (list) => list.filter((one, at) => one !== list[at - 1]));
  define("subarray(int4[], int4 [, int4]) -> int4[]", subarray);
  library.scalar("intset(int4) -> int4[]", (item) => new SqlArray([item]));
  define("int4[] && int4[] -> bool", (a, b) => common(a, b).length > 0);
  define("int4[] @> int4[] -> bool", (a, b) => common(b, a).length === b.length);
  define("int4[] <@ int4[] -> bool", (a, b) => common(a, b).length === a.length);
  for (const right of ["int4", "int4[]"]) {
    define(`int4[] + ${right} -> int4[]`, (a, b) => a.concat(b));
    define(`int4[] | ${right} -> int4[]`, (a, b) => asSet(a.concat(b)));
  }
  define("int4[] - int4 -> int4[]", (list, item) => list.filter((one) => one !== item));
  define("int4[] - int4[] -> int4[]", (a, b) => asSet(common(a, b, false)));
  define("int4[] & int4[] -> int4[]", (a, b) => asSet(common(a, b)));
}
