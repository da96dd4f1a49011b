/** Plans for exact values, ranges and patterns. All but a single term have a constant score. */
import { parseIp } from "../../../_internal/net/parse_ip.ts";
import { describeJson } from "../_exact_json.ts";
import { beside, compareLongs, integersAround, isRounded, type Long } from "../_longs.ts";
import type { MappedField } from "../_mapping.ts";
import {
  type DateOptions,
  ipTerm,
  isNumeric,
  toExact,
  toNumber,
  toScaled,
  toTerm,
} from "../_values.ts";
import { NANOS } from "../fields/encodings.ts";
import { toNanos } from "../fields/nanos.ts";
import { intervalOf, termInterval } from "../fields/ranges.ts";
import type { QueryValue } from "../schema.ts";
import type { PatternQuery, RangeQuery } from "../query.ts";
import { END, makeBits } from "../storage/bits.ts";
import { compareTerms, type Dictionary } from "../storage/dictionary.ts";
import { LongColumn } from "../storage/long_column.ts";
import { invalidQuery } from "./check.ts";
import { compilePattern } from "./pattern.ts";
import { type ComputedField, isComputed, type QueryContext } from "./context.ts";
import { anyOf } from "./disjunction.ts";
import { checked } from "./extensions.ts";
import {
  constant,
  ConstantScorer,
  everything,
  inBits,
  inColumn,
  NOTHING,
  type Plan,
} from "./scorer.ts";
import { type Target, termPlan } from "./term_plans.ts";

/** A value that does not fit its field, which a lenient query passes over. */
export const MISFIT: unique symbol = Symbol("misfit");

function misfit({ name, type }: MappedField, value: unknown): Error {
  const error = invalidQuery(`${describeJson(value)} does not fit "${name}" of type ${type}`);
  return Object.assign(error, { [MISFIT]: true });
}

/** Reads a bound or a value of a numeric field. */
export function numberOf(field: MappedField, value: unknown, dates?: DateOptions): number {
  const number = toNumber(field, value, dates);
  if (Number.isNaN(number)) throw misfit(field, value);
  return number;
}

/** Reads a value of a numeric field, with all digits of a `long`. */
export function exactOf(field: MappedField, value: unknown, dates?: DateOptions): Long {
  return toExact(field, value, numberOf(field, value, dates));
}

/** Reads a value as the least and the greatest that it stands for. They cross where no `long` equals it. */
function boundsOf(field: MappedField, value: unknown, dates?: DateOptions): [Long, Long] {
  const number = numberOf(field, value, dates);
  if (field.type !== "long" || !isRounded(number)) return [number, number];
  const [floor, ceiling] = integersAround(String(value));
  return [ceiling, floor];
}

/** Like `boundsOf()` for a value to match, which is rounded as the field's values are. */
function equalsOf(field: MappedField, value: unknown): [Long, Long] {
  if (field.definition.scalingFactor === undefined) return boundsOf(field, value);
  const number = toScaled(field, numberOf(field, value));
  return [number, number];
}

/** Reads a bound or a value of a field with terms. */
export function termOf(field: MappedField, value: unknown): string {
  const term = field.type === "vector" || field.encode && field.type !== "keyword"
    ? undefined
    : toTerm(field, value);
  if (term === undefined) throw misfit(field, value);
  return term;
}

export function requireText({ name, type }: MappedField, purpose: string): void {
  if (type === "text" || type === "keyword") return;
  const error = invalidQuery(
    `${purpose} needs a text or keyword field, and "${name}" has the type ${type}`,
  );
  throw Object.assign(error, { [MISFIT]: true });
}

/** Matches the documents for which a field computes a value that passes a test. */
function computedPlan<Value>(
  context: QueryContext,
  field: ComputedField,
  boost: number,
  test: (value: Value) => boolean,
): Plan {
  return checked({ context, boost, path: "" }, everything(boost), (_, segment) => {
    const compute = field.compute(context, segment);
    return (doc, score) => (compute(doc, score) as Value[]).some(test);
  });
}

function numbersPlan(
  context: QueryContext,
  { field, field: { name }, boost }: Target,
  [min, max]: [Long, Long],
  wanted?: ReadonlySet<Long>,
): Plan {
  context.countClauses(1);
  const description = `${name} from ${min} to ${max}`;
  const nearest = wanted && new Set(Array.from(wanted, Number));
  const isWide = [min, max, ...wanted ?? []].some((value) => typeof value === "bigint");
  const fits = (value: Long): boolean =>
    value >= min && value <= max && (wanted?.has(value) ?? true);
  if (isComputed(field)) return computedPlan(context, field, boost, fits);
  return ({ segment }) => {
    const column = segment.column(name);
    if (column === undefined) return undefined;
    const findNear = inColumn(column, segment.size, Number(min), Number(max), nearest);
    const longs = isWide ? LongColumn.of(segment, name) : undefined;
    const find = longs === undefined ? findNear : (target: number): number => {
      let doc = findNear(target);
      while (doc !== END && !longs.valuesOf(doc).some(fits)) doc = findNear(doc + 1);
      return doc;
    };
    return new ConstantScorer(find, segment.size, boost, description);
  };
}

/** Matches the documents of the terms that `pick` lists for a dictionary. */
export function termSetPlan(
  context: QueryContext,
  { field, field: { name }, boost }: Target,
  description: string,
  test: (term: string) => boolean,
  pick: (dictionary: Dictionary) => Iterable<number>,
): Plan {
  context.countClauses(1);
  context.leaves?.push({ field: name, test, weight: boost });
  if (isComputed(field)) return computedPlan(context, field, boost, (value) => test(`${value}`));
  return ({ segment }) => {
    const dictionary = segment.dictionary(name);
    if (dictionary === undefined) return undefined;
    const bits = makeBits(segment.size);
    let cost = 0;
    for (const ordinal of pick(dictionary)) {
      const count = segment.mark(dictionary, ordinal, bits);
      context.poll(1 + (count >>> 4));
      cost += count;
    }
    return cost === 0
      ? undefined
      : new ConstantScorer(inBits(bits), cost, boost, `${name}:${description}`);
  };
}

/** Matches the terms from `from` on and below `to`. */
function termRangePlan(
  context: QueryContext,
  target: Target,
  from: string,
  to: string | undefined,
): Plan {
  const test = (term: string): boolean =>
    compareTerms(term, from) >= 0 && (to === undefined || compareTerms(term, to) < 0);
  return termSetPlan(context, target, "a range", test, function* (dictionary) {
    const end = to === undefined ? dictionary.count : dictionary.seek(to);
    for (let ordinal = dictionary.seek(from); ordinal < end; ordinal++) yield ordinal;
  });
}

/** The first and the last address of a CIDR block, or of a single address. */
function addressesOf(field: MappedField, value: QueryValue): [string, string] {
  const [, text = "", length] = /^([^/]*)(?:\/(\d+))?$/.exec(String(value)) ?? [];
  const address = parseIp(text);
  const free = length === undefined ? 0 : (text.includes(":") ? 128 : 32) - Number(length);
  if (address === undefined || free < 0) throw misfit(field, value);
  const mask = (1n << BigInt(free)) - 1n;
  return [ipTerm(address & ~mask), ipTerm(address | mask)];
}

export function valuePlan(context: QueryContext, target: Target, value: QueryValue): Plan {
  const { field } = target;
  if (field.type === "vector") throw misfit(field, value);
  if (field.type === "date" || field.type === "range") {
    return rangePlan(context, target, { gte: value, lte: value });
  }
  if (field.kind === "numbers") return numbersPlan(context, target, equalsOf(field, value));
  if (field.type !== "ip") {
    if (isComputed(field)) return valuesPlan(context, target, [value]);
    return termPlan(context, target, [context.term(field.name, termOf(field, value))]);
  }
  const [first, last] = addressesOf(field, value);
  return termRangePlan(context, target, first, `${last}\0`);
}

export function valuesPlan(
  context: QueryContext,
  target: Target,
  values: readonly QueryValue[],
): Plan {
  const { field, boost } = target;
  const { maxTerms } = context.view.limits;
  if (values.length > maxTerms) throw invalidQuery(`it has more than ${maxTerms} terms`);
  if (values.length === 0) return NOTHING;
  if (field.type === "vector") throw misfit(field, values[0]);
  const areRanges = field.type === "range" ||
    field.type === "date" && values.some((value) => typeof value === "string") ||
    field.type === "ip" && values.some((value) => String(value).includes("/"));
  if (areRanges) {
    const plans = values.map((value) => valuePlan(context, target, value));
    return constant(anyOf(plans), boost, `${field.name}:one of ${values.length} values`);
  }
  if (field.kind === "numbers") {
    const numbers = values.map((value) => equalsOf(field, value))
      .filter(([least, most]) => least === most).map(([number]) => number).sort(compareLongs);
    if (numbers.length === 0) return NOTHING;
    return numbersPlan(context, target, [numbers[0]!, numbers.at(-1)!], new Set(numbers));
  }
  const terms = new Set(values.map((value) => termOf(field, value)));
  return termSetPlan(
    context,
    target,
    `one of ${terms.size} values`,
    (term) => terms.has(term),
    (dictionary) =>
      Array.from(terms, (term) => dictionary.find(term)).filter((found) => found >= 0),
  );
}

/** Matches the values of a `range` field by their relation to a range. */
function intervalPlan(
  context: QueryContext,
  target: Target,
  { gt, gte, lt, lte, relation = "intersects" }: Omit<RangeQuery, "type" | "field">,
  dates: DateOptions,
): Plan {
  const [from, to] = intervalOf(target.field, { gt, gte, lt, lte }, dates) ?? [];
  if (from === undefined || to === undefined) throw misfit(target.field, gt ?? gte ?? lt ?? lte);
  if (from > to) return NOTHING;
  const test = (term: string): boolean => {
    const [least, greatest] = termInterval(term);
    if (relation === "within") return least >= from && greatest <= to;
    return relation === "contains"
      ? least <= from && greatest >= to
      : least <= to && greatest >= from;
  };
  return termSetPlan(context, target, "a range", () => false, function* (dictionary) {
    for (let ordinal = 0; ordinal < dictionary.count; ordinal++) {
      context.poll();
      if (test(dictionary.term(ordinal))) yield ordinal;
    }
  });
}

export function rangePlan(
  context: QueryContext,
  target: Target,
  range: Omit<RangeQuery, "type" | "field">,
): Plan {
  const { field } = target;
  const { gt, gte, lt, lte, format, timeZone } = range;
  if ((field.definition.of ?? field.type) !== "date" && (format ?? timeZone) !== undefined) {
    throw invalidQuery(
      `"format" and "timeZone" are for dates, and "${field.name}" has the type ${field.type}`,
    );
  }
  const dates = { nowMs: context.nowMs, ...format && { format }, ...timeZone && { timeZone } };
  if (field.type === "range") return intervalPlan(context, target, range, dates);
  if (isNumeric(field.type)) {
    const nanos = field.definition.nanos ? context.field(field.name + NANOS) : undefined;
    const read = (value: QueryValue | undefined, roundUp: boolean, open: number): [Long, Long] => {
      if (value === undefined) return [open, open];
      const bounds = boundsOf(field, value, { ...dates, roundUp });
      return nanos ? bounds.fill(toNanos(field, value, { ...dates, roundUp })) : bounds;
    };
    const lower = [read(gte, false, -Infinity)[0], beside(read(gt, true, -Infinity)[1], 1)];
    const upper = [read(lte, true, Infinity)[1], beside(read(lt, false, Infinity)[0], -1)];
    return numbersPlan(context, { ...target, field: nanos ?? field }, [
      lower.sort(compareLongs)[1]!,
      upper.sort(compareLongs)[0]!,
    ]);
  }
  const bounds = (plain: QueryValue | undefined, behind: QueryValue | undefined): string[] =>
    [
      ...plain === undefined ? [] : [termOf(field, plain)],
      ...behind === undefined ? [] : [`${termOf(field, behind)}\0`],
    ].sort(compareTerms);
  return termRangePlan(context, target, bounds(gte, gt).at(-1) ?? "", bounds(lt, lte)[0]);
}

export function escapeWildcard(text: string): string {
  // floor-ignore: the result is a wildcard pattern
  return text.replace(/[*?\\]/g, "\\$&");
}

export function patternPlan(
  context: QueryContext,
  target: Target,
  { type, value, caseInsensitive = false }: Omit<PatternQuery, "field">,
): Plan {
  const { field } = target;
  const { maxPatternLength } = context.view.limits;
  requireText(field, `a ${type} query`);
  if (value.length > maxPatternLength) {
    throw invalidQuery(`its pattern is longer than ${maxPatternLength} characters`);
  }
  const pattern = type === "regexp" ? value : termOf(field, value);
  const { prefix, test } = type !== "prefix"
    ? compilePattern(type, pattern, caseInsensitive)
    : caseInsensitive
    ? compilePattern("wildcard", `${escapeWildcard(pattern)}*`, true)
    : { prefix: pattern, test: (term: string): boolean => term.startsWith(pattern) };
  const description = type === "prefix" ? `${value}*` : value;
  return termSetPlan(context, target, description, test, function* (dictionary) {
    for (let ordinal = dictionary.seek(prefix); ordinal < dictionary.count; ordinal++) {
      const term = dictionary.term(ordinal);
      if (!term.startsWith(prefix)) return;
      context.poll();
      if (test(term)) yield ordinal;
    }
  });
}

export function existsPlan(context: QueryContext, pattern: string, boost: number): Plan {
  const computed = context.computed?.get(pattern);
  if (computed) return computedPlan(context, computed, boost, () => true);
  const { mapping } = context.view;
  const isVariantOfFound = (field: MappedField): boolean =>
    field.isVariant && !pattern.includes("*") && field.name !== pattern;
  const fields = [...mapping.matching(pattern), ...mapping.matching(`${pattern}.*`)]
    .filter((field) => !isVariantOfFound(field));
  const plans = fields.map(({ name, kind }): Plan => ({ segment }) => {
    const column = segment.column(name, kind === "numbers" ? "values" : "lengths");
    const find = column && inColumn(column, segment.size, -Infinity, Infinity);
    return find && new ConstantScorer(find, segment.size, boost, `${name} exists`);
  });
  context.countClauses(1);
  return plans.length === 1 ? plans[0]! : constant(anyOf(plans), boost, `${pattern} exists`);
}
