/** The six comparison operators of every ordered type. */
import { compareMembers } from "../types/array.ts";
import * as t from "../types/mod.ts";
import { type Library, NULLABLE } from "./library.ts";
import type { CallSite, Implementation, ScalarFunction } from "./registry.ts";
import { Buffer } from "node:buffer";
import { compareRows } from "../types/row.ts";

type Compare = Implementation<number>;

interface Comparison {
  symbol: string;
  /** The end of its function's name, as in `int4lt`. */
  suffix: string;
  /** The test for values that JavaScript's own operator compares correctly. */
  primitive: Implementation;
  /** Makes the test from an order. */
  ordered: (compare: Compare) => Implementation;
}

const OPERATORS: Comparison[] = [
  {
    symbol: "=",
    suffix: "eq",
    primitive: (a, b) => a === b,
    ordered: (compare) => (a, b) => compare(a, b) === 0,
  },
  {
    symbol: "<>",
    suffix: "ne",
    primitive: (a, b) => a !== b,
    ordered: (compare) => (a, b) => compare(a, b) !== 0,
  },
  {
    symbol: "<",
    suffix: "lt",
    primitive: (a, b) => a < b,
    ordered: (compare) => (a, b) => compare(a, b) < 0,
  },
  {
    symbol: "<=",
    suffix: "le",
    primitive: (a, b) => a <= b,
    ordered: (compare) => (a, b) => compare(a, b) <= 0,
  },
  {
    symbol: ">",
    suffix: "gt",
    primitive: (a, b) => a > b,
    ordered: (compare) => (a, b) => compare(a, b) > 0,
  },
  {
    symbol: ">=",
    suffix: "ge",
    primitive: (a, b) => a >= b,
    ordered: (compare) => (a, b) => compare(a, b) >= 0,
  },
];

/** Types that JavaScript's own operators order correctly. */
const PRIMITIVE = new Set<t.Type>([
  t.bool,
  t.int2,
  t.int4,
  t.int8,
  t.oid,
  t.date,
  t.time,
  t.timestamp,
  t.timestamptz,
  t.uuid,
]);

/** The order of a type, or a function that reports that it has none. */
export function orderOf(type: t.Type): Compare {
  return type.compare ?? ((a, b) => compareMembers(type.element ?? type, a, b));
}

/** Types whose values are equal only if they are identical, unless a collation is lenient. */
const EQUAL_IF_IDENTICAL = new Set<t.Type>([t.text, t.name, t.anyenum]);

/** The types whose comparisons can also be called as functions, such as `int4lt`. */
const HAS_FUNCTIONS =
  /^(bool|(int|float)\d|oid|name|bpchar|text|citext|cube|hstore|ltree|vector|\w+vec)$/;

function testsEquality({ symbol }: Comparison): boolean {
  return symbol === "=" || symbol === "<>";
}

/** The comparisons other than `=` and `<>`. */
export const ORDERINGS: Comparison[] = OPERATORS.filter((comparison) => !testsEquality(comparison));

/** The test by the order of a type, under the collation of the arguments. */
function bindByType(comparison: Comparison, type: t.Type, { args }: CallSite): Implementation {
  if (PRIMITIVE.has(type)) return comparison.primitive;

  const inputs = args.map((type) => ({ type }));
  const isIdentity = EQUAL_IF_IDENTICAL.has(type) && testsEquality(comparison) &&
    !inputs.some((input) => t.isLenient(input));
  if (isIdentity) return comparison.primitive;

  return comparison.ordered(orderOf(t.deriveCollation(args[0]!.withoutClass ?? args[0]!, inputs)));
}

function operatorName(comparison: Comparison, type: t.Type): string {
  const { symbol } = comparison;
  return type === t.hstore && !testsEquality(comparison) ? `#${symbol}#` : symbol;
}

function functionName(comparison: Comparison, type: t.Type): string {
  const separator = type.extension || (type === t.text && !testsEquality(comparison)) ? "_" : "";
  return type.name + separator + comparison.suffix;
}

/** Defines the operators by `order`, or else by the order of the left type. */
export function defineComparisons(
  library: Library,
  left: t.Type,
  right: t.Type,
  order?: (site: CallSite) => Compare,
): void {
  const dependsOnZone = order && (left === t.timestamptz || right === t.timestamptz);
  const hasFunctions = left === right && HAS_FUNCTIONS.test(left.name);
  const shared = {
    kind: "scalar" as const,
    args: [left, right],
    result: t.bool,
    ...left.extension && { extension: left.extension },
    ...dependsOnZone && { volatility: "stable" as const },
  };

  for (const comparison of OPERATORS) {
    const bind: ScalarFunction["bind"] = (site) =>
      order ? comparison.ordered(order(site)) : bindByType(comparison, left, site);

    const name = operatorName(comparison, left);
    library.registry.operators.add(name, () => [{ name, bind, ...shared }]);
    if (hasFunctions) {
      library.registry.addFunction({ name: functionName(comparison, left), bind, ...shared });
    }
  }
}

/** Orders rows by the binary forms of their values, in which `1.0` differs from `1.00`. */
function imageOrder(context: t.CallContext): Compare {
  const byImage = (type: t.Type): t.Type => {
    const image = (value: t.Value) =>
      type.send?.(value, context) ?? Buffer.from(type.format(value, context));
    return { ...type, compare: (a, b) => Buffer.compare(image(a), image(b)) };
  };
  return (a, b) => compareRows(a, b, byImage);
}

export function defineComparisonFunctions(library: Library): void {
  const families: t.Type[][] = [[t.int2, t.int4, t.int8], [t.float4, t.float8], [t.text, t.name]];
  const coerced = ["varchar", "unknown", "int2vector", "cidr"];
  const ordered = t.BUILTIN_TYPES.filter((type) =>
    type.compare && !coerced.includes(type.name) && !type.name.startsWith("reg")
  );
  for (const left of [...ordered, t.anyarray, t.anyenum]) {
    for (const right of families.find((family) => family.includes(left)) ?? [left]) {
      defineComparisons(library, left, right);
    }
  }
  for (const { symbol, primitive, ordered: byOrder } of OPERATORS) {
    library.generic(
      `record *${symbol} record -> bool`,
      (site) => byOrder(imageOrder(site.context)),
    );
    if (symbol === "=" || symbol === "<>") library.scalar(`xid ${symbol} int4 -> bool`, primitive);
    else library.scalar(`text ~${symbol}~ text -> bool`, byOrder(t.text.compare!));
  }
  library.scalar(
    "num_nulls(...any) -> int4",
    (...values) => values.filter((value) => value === null).length,
    NULLABLE,
  );
  library.scalar(
    "num_nonnulls(...any) -> int4",
    (...values) => values.filter((value) => value !== null).length,
    NULLABLE,
  );
}
