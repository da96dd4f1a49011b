/** Functions and operators of ranges and multiranges (PostgreSQL 15, section 9.20). */
import { SqlError } from "../sql_error.ts";
import { raise } from "../types/errors.ts";
import {
  includesLower,
  includesUpper,
  RANGE_FAMILIES,
  type RangeFamily,
  type Span,
  type Spans,
} from "../types/range.ts";
import type { Type, Value } from "../types/type.ts";
import { collecting, folding } from "./accumulators.ts";
import { defineComparisons } from "./comparison.ts";
import { Library, NULLABLE } from "./library.ts";
import { Registry, type SqlFunction } from "./registry.ts";

/** The smallest range around all spans. */
function hull(spans: Spans): Spans {
  return spans.length < 2 ? spans : [[spans[0]![0], spans.at(-1)![1]]];
}

const PROPERTIES: Record<string, (span: Span) => boolean> = {
  lower_inc: includesLower,
  upper_inc: includesUpper,
  lower_inf: ([lower]) => lower.value === null,
  upper_inf: ([, upper]) => upper.value === null,
};

function defineTests(library: Library, family: RangeFamily, written = family): void {
  const [names, element] = [[written.range.name, written.multirange.name], written.subtype.name];
  const contains = (a: Spans, b: Spans) => family.difference(b, a).length === 0;
  const holds = (spans: Spans, value: Value) => {
    const cut = { value, isAbove: false };
    return spans.some(([lower, upper]) =>
      family.compare(lower, cut) <= 0 && family.compare(cut, upper) < 0
    );
  };
  const byEnds = (test: (a: Span, b: Span) => boolean) => (a: Spans, b: Spans) =>
    a.length > 0 && b.length > 0 && test(hull(a)[0]!, hull(b)[0]!);
  const mayOverlap = byEnds((a, b) =>
    family.compare(a[0], b[1]) < 0 && family.compare(b[0], a[1]) < 0
  );
  const tests = Object.entries<typeof contains>({
    "@>": contains,
    "<@": (a, b) => contains(b, a),
    "&&": (a, b) => mayOverlap(a, b) && family.intersection(a, b).length > 0,
    "<<": byEnds((a, b) => family.compare(a[1], b[0]) <= 0),
    ">>": byEnds((a, b) => family.compare(a[0], b[1]) >= 0),
    "&<": byEnds((a, b) => family.compare(a[1], b[1]) <= 0),
    "&>": byEnds((a, b) => family.compare(a[0], b[0]) >= 0),
    "-|-": byEnds((a, b) => family.compare(a[1], b[0]) === 0 || family.compare(b[1], a[0]) === 0),
  });
  for (const type of names) {
    for (const [symbol, test] of tests) {
      for (const other of names) library.scalar(`${type} ${symbol} ${other} -> bool`, test);
    }
    library.scalar(`${type} @> ${element} -> bool`, holds);
    library.scalar(`${element} <@ ${type} -> bool`, (value, spans) => holds(spans, value));
    library.scalar(`isempty(${type}) -> bool`, ({ length }) => length === 0);
    library.scalar(`lower(${type}) -> ${element}`, (spans) => spans[0]?.[0].value ?? null);
    library.scalar(`upper(${type}) -> ${element}`, (spans) => spans.at(-1)?.[1].value ?? null);
    for (const [name, test] of Object.entries(PROPERTIES)) {
      library.scalar(`${name}(${type}) -> bool`, (spans) => hull(spans).some(test));
    }
  }
}

function checkBounds(bounds: string | null): string {
  if (bounds === null) {
    throw new SqlError("22000", "range constructor flags argument must not be null");
  }
  if (/^[[(][\])]$/.test(bounds)) return bounds;
  throw new SqlError("42601", "invalid range bound flags", {
    hint: 'The bounds are two characters: "[" or "(", and then "]" or ")".',
  });
}

function defineConstructors(library: Library, family: RangeFamily, written = family): void {
  const [range, multirange, element] = [
    written.range.name,
    written.multirange.name,
    written.subtype.name,
  ];
  const union = (...lists: Spans[]) => family.merge(lists.flat());
  const intersection = family.intersection.bind(family);
  library.scalar(
    `${range}(${element}, ${element} [, text]) -> ${range}`,
    (lower, upper, bounds = "[)") => family.between(lower, upper, checkBounds(bounds)),
    NULLABLE,
  );
  for (const call of [`${multirange}()`, `${multirange}(...${range})`, `multirange(${range})`]) {
    library.scalar(`${call} -> ${multirange}`, union);
  }
  library.cast(`${range} -> ${multirange}`, "explicit");
  library.scalar(`range_merge(${range}, ${range}) -> ${range}`, (a, b) => hull(union(a, b)));
  library.scalar(`range_merge(${multirange}) -> ${range}`, hull);
  library.set(
    `unnest(${multirange}) -> ${range}`,
    () => (spans: Spans) => spans.map((one) => [one]),
  );
  for (const type of [range, multirange]) {
    const checked = (spans: Spans, what: string) =>
      type === multirange || spans.length < 2
        ? spans
        : raise(new SqlError("22000", `result of range ${what} would not be contiguous`));
    library.scalar(`${type} + ${type} -> ${type}`, (a, b) => checked(union(a, b), "union"));
    library.scalar(
      `${type} - ${type} -> ${type}`,
      (a, b) => checked(family.difference(a, b), "difference"),
    );
    library.scalar(`${type} * ${type} -> ${type}`, intersection);
    library.aggregate(`range_intersect_agg(${type}) -> ${type}`, () => folding(intersection));
    library.aggregate(
      `range_agg(${type}) -> ${multirange}`,
      () => collecting<Spans>((spans) => spans, (lists) => family.merge(lists.flat())),
    );
  }
}

export function defineRangeFunctions(library: Library): void {
  for (const family of RANGE_FAMILIES) {
    defineTests(library, family);
    defineConstructors(library, family);
  }
}

/**
 * The functions and operators of a user-defined family, whose two constructors have the given names.
 * Signatures can name only built-in types, so a built-in family stands in while they are parsed.
 */
export function rangeRegistry(family: RangeFamily, constructors: readonly string[]): Registry {
  const [library, written] = [new Library(new Registry()), RANGE_FAMILIES[0]!];
  defineTests(library, family, written);
  defineConstructors(library, family, written);
  for (const type of [family.range, family.multirange]) defineComparisons(library, type, type);
  const parts = ["range", "multirange", "subtype"] as const;
  const actual = (type: Type) => family[parts.find((part) => written[part] === type)!] ?? type;
  const { functions, operators } = library.registry;
  const standIns = [written.range.name, written.multirange.name];
  const retyped = <T extends SqlFunction>(fn: T): T => ({
    ...fn,
    name: constructors[standIns.indexOf(fn.name)] ?? fn.name,
    args: fn.args.map(actual),
    result: actual(fn.result),
  });
  const registry = new Registry();
  for (const fn of [...functions.values()].flat()) registry.addFunction(retyped(fn));
  for (const fn of [...operators.values()].flat()) registry.addOperator(retyped(fn));
  return registry;
}
