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

type SpansTest = (a: Spans, b: Spans) => boolean;

/** Applies a test to the hulls of two values. It is false if either is empty. */
function byHulls(test: (a: Span, b: Span) => boolean): SpansTest {
  return (a, b) => a.length > 0 && b.length > 0 && test(hull(a)[0]!, hull(b)[0]!);
}

const lowerOf = (span: Span) => span[0];
const upperOf = (span: Span) => span[1];

/** The operators that test two ranges or multiranges, by their symbols. */
function testsOfTwo(family: RangeFamily): Record<string, SpansTest> {
  const contains: SpansTest = (a, b) => family.difference(b, a).length === 0;
  const startsBeforeEnd = (a: Span, b: Span) => family.compare(lowerOf(a), upperOf(b)) < 0;
  const endsAtStart = (a: Span, b: Span) => family.compare(upperOf(a), lowerOf(b)) === 0;
  const mayOverlap = byHulls((a, b) => startsBeforeEnd(a, b) && startsBeforeEnd(b, a));

  return {
    "@>": contains,
    "<@": (a, b) => contains(b, a),
    "&&": (a, b) => mayOverlap(a, b) && family.intersection(a, b).length > 0,
    "<<": byHulls((a, b) => family.compare(upperOf(a), lowerOf(b)) <= 0),
    ">>": byHulls((a, b) => family.compare(lowerOf(a), upperOf(b)) >= 0),
    "&<": byHulls((a, b) => family.compare(upperOf(a), upperOf(b)) <= 0),
    "&>": byHulls((a, b) => family.compare(lowerOf(a), lowerOf(b)) >= 0),
    "-|-": byHulls((a, b) => endsAtStart(a, b) || endsAtStart(b, a)),
  };
}

function holdsElement(family: RangeFamily, spans: Spans, value: Value): boolean {
  const cut = { value, isAbove: false };
  return spans.some(([lower, upper]) =>
    family.compare(lower, cut) <= 0 && family.compare(cut, upper) < 0
  );
}

function lowestValue(spans: Spans): Value {
  return spans.length > 0 ? lowerOf(spans[0]!).value : null;
}

function highestValue(spans: Spans): Value {
  return spans.length > 0 ? upperOf(spans.at(-1)!).value : null;
}

/** `written` is the family whose type names appear in the signatures. */
function defineTests(library: Library, family: RangeFamily, written = family): void {
  const types = [written.range.name, written.multirange.name];
  const element = written.subtype.name;
  const tests = Object.entries(testsOfTwo(family));
  const holds = (spans: Spans, value: Value) => holdsElement(family, spans, value);

  for (const type of types) {
    for (const [symbol, test] of tests) {
      for (const other of types) library.scalar(`${type} ${symbol} ${other} -> bool`, test);
    }
    library.scalar(`${type} @> ${element} -> bool`, holds);
    library.scalar(`${element} <@ ${type} -> bool`, (value, spans) => holds(spans, value));

    library.scalar(`isempty(${type}) -> bool`, ({ length }) => length === 0);
    library.scalar(`lower(${type}) -> ${element}`, lowestValue);
    library.scalar(`upper(${type}) -> ${element}`, highestValue);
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
