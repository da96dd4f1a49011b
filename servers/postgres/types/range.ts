/** Ranges and multiranges (PostgreSQL 15, section 8.17). Both are lists of spans; a range has at most one. */
import { SqlError } from "../sql_error.ts";
import { binaryForm, invalidBinary, type Reader, type Writer } from "./binary.ts";
import { checkDate, date, timestamp, timestamptz } from "./datetime.ts";
import { outOfRange, raise } from "./errors.ts";
import * as exact from "./exact.ts";
import { identity, memberKey, type TypeNames } from "./identity.ts";
import { int4, int8 } from "./integer.ts";
import { numeric } from "./numeric.ts";
import { scanField } from "./row.ts";
import { Scanner } from "./scanner.ts";
import type { CallContext, Type, Value } from "./type.ts";

/** The place just below or just above a value; with NULL, below or above all values. */
export interface Cut {
  readonly value: Value;
  readonly isAbove: boolean;
}

export type Span = readonly [lower: Cut, upper: Cut];
/** Spans in order, none empty and no two touching. */
export type Spans = readonly Span[];

/** The bits of the first byte of the binary form. */
const [EMPTY, LOWER_INCLUSIVE, UPPER_INCLUSIVE, NO_LOWER, NO_UPPER] = [1, 2, 4, 8, 16];

export const includesLower = ([lower]: Span): boolean => lower.value !== null && !lower.isAbove;
export const includesUpper = ([, upper]: Span): boolean => upper.value !== null && upper.isAbove;

/** Changes each bound that has a value. The change must keep their order. */
export function mapBounds(spans: Spans, change: (bound: Value) => Value): Spans {
  const changed = (cut: Cut) => cut.value === null ? cut : { ...cut, value: change(cut.value) };
  return spans.map(([lower, upper]) => [changed(lower), changed(upper)]);
}

function quoteBound(text: string): string {
  return /^$|[ \t-\r"\\()[\],]/.test(text) ? `"${text.replace(/["\\]/g, "$&$&")}"` : text;
}

/** The range type and the multirange type over one subtype. */
export class RangeFamily {
  readonly range: Type<Spans>;
  readonly multirange: Type<Spans>;

  /** `check` validates the successor of a value, and is given where the subtype is discrete. */
  constructor(
    [rangeNames, multirangeNames]: readonly [TypeNames, TypeNames],
    readonly subtype: Type,
    readonly check?: (value: exact.Exact) => Value,
  ) {
    const shared = {
      category: "R",
      length: -1,
      subtype,
      rangeTypes: () => this,
      compare: (a: Spans, b: Spans) => this.#compareSpans(a, b),
      hashKey: (spans: Spans) =>
        spans.flat().map(({ value, isAbove }) => +isAbove + memberKey(subtype, value)).join(),
    };
    this.range = {
      ...rangeNames,
      ...shared,
      parse: (text, context) => this.#parse(text, "range", context),
      format: ([span], context) => span ? this.#format(span, context) : "empty",
      ...binaryForm<Spans>(this.#read.bind(this), this.#write.bind(this)),
    };
    this.multirange = {
      ...multirangeNames,
      ...shared,
      parse: (text, context) => this.#parse(text, "multirange", context),
      format: (spans, context) => `{${spans.map((span) => this.#format(span, context))}}`,
      ...binaryForm<Spans>((reader, context) => {
        const spans: Span[] = [];
        for (let count = reader.int(4); count > 0; count--) {
          spans.push(...this.range.receive!(reader.bytes(reader.int(4)), context));
        }
        return this.merge(spans);
      }, (writer, spans, context) => {
        writer.int(4, spans.length);
        for (const span of spans) writer.value(this.range, [span], context);
      }),
    };
  }

  compare(a: Cut, b: Cut): number {
    const side = ({ value, isAbove }: Cut) => value !== null ? 0 : isAbove ? 1 : -1;
    if (a.value === null || b.value === null) return side(a) - side(b);
    return this.subtype.compare!(a.value, b.value) || +a.isAbove - +b.isAbove;
  }

  /** The range with `bounds` such as `[)`, in its canonical form. NULL means unbounded. */
  between(lower: Value, upper: Value, bounds: string): Spans {
    if (lower !== null && upper !== null && this.subtype.compare!(lower, upper) > 0) {
      throw new SqlError(
        "22000",
        "range lower bound must be less than or equal to range upper bound",
      );
    }
    const given: Span = [
      { value: lower, isAbove: lower !== null && bounds[0] === "(" },
      { value: upper, isAbove: upper === null || bounds[1] === "]" },
    ];
    if (this.compare(...given) >= 0) return [];
    return this.merge([[this.#canonical(given[0]), this.#canonical(given[1])]]);
  }

  /** The union of any spans. */
  merge(spans: Spans): Spans {
    const merged: [Cut, Cut][] = [];
    for (const [lower, upper] of spans.toSorted(([a], [b]) => this.compare(a, b))) {
      if (this.compare(lower, upper) >= 0) continue;
      const last = merged.at(-1);
      if (!last || this.compare(last[1], lower) < 0) merged.push([lower, upper]);
      else if (this.compare(last[1], upper) < 0) last[1] = upper;
    }
    return merged;
  }

  complement(spans: Spans): Spans {
    const cuts = [{ value: null, isAbove: false }, ...spans.flat(), { value: null, isAbove: true }];
    return this.merge(
      Array.from({ length: spans.length + 1 }, (_, i) => [cuts[2 * i]!, cuts[2 * i + 1]!]),
    );
  }

  difference(a: Spans, b: Spans): Spans {
    return this.complement(this.merge([...this.complement(a), ...b]));
  }

  intersection(a: Spans, b: Spans): Spans {
    return this.difference(a, this.complement(b));
  }

  #canonical(cut: Cut): Cut {
    const { value, isAbove } = cut;
    if (!this.check || !isAbove || value === null || !Number.isFinite(Number(value))) return cut;
    return { value: this.check(exact.add(value as exact.Exact, 1)), isAbove: false };
  }

  #compareSpans(a: Spans, b: Spans): number {
    for (let i = 0; i < a.length && i < b.length; i++) {
      const order = this.compare(a[i]![0], b[i]![0]) || this.compare(a[i]![1], b[i]![1]);
      if (order !== 0) return order;
    }
    return a.length - b.length;
  }

  #parse(text: string, kind: "range" | "multirange", context: CallContext): Spans {
    const scanner = new Scanner(text);
    const malformed = () => new SqlError("22P02", `malformed ${kind} literal: "${text}"`);
    const expect = (pattern: RegExp) =>
      scanner.skipSpace().match(pattern)?.[0] ?? raise(malformed());
    const bound = () => scanField(scanner, ",)]", malformed);
    const value = (text: string | null) => text === null ? null : this.subtype.parse(text, context);
    const range = (): Spans => {
      const open = expect(/empty|[[(]/iy);
      if (open.length > 1) return [];
      const [lower, , upper, close] = [bound(), expect(/,/y), bound(), expect(/[\])]/y)];
      return this.between(value(lower), value(upper), open + close);
    };
    const spans: Span[] = [];
    if (kind === "range") spans.push(...range());
    else if (expect(/\{(?:\s*\})?/y) === "{") {
      do spans.push(...range()); while (expect(/[,}]/y) === ",");
    }
    expect(/$/y);
    return this.merge(spans);
  }

  #format(span: Span, context: CallContext): string {
    const bounds = span.map(({ value }) =>
      value === null ? "" : quoteBound(this.subtype.format(value, context))
    );
    return `${includesLower(span) ? "[" : "("}${bounds}${includesUpper(span) ? "]" : ")"}`;
  }

  #read(reader: Reader, context: CallContext): Spans {
    const flags = reader.int(1);
    if (flags & EMPTY) return [];
    const bound = (absent: number) =>
      flags & absent ? null : reader.value(this.subtype, context) ?? raise(invalidBinary());
    const bounds = (flags & LOWER_INCLUSIVE ? "[" : "(") + (flags & UPPER_INCLUSIVE ? "]" : ")");
    return this.between(bound(NO_LOWER), bound(NO_UPPER), bounds);
  }

  #write(writer: Writer, [span]: Spans, context: CallContext): void {
    if (!span) return void writer.int(1, EMPTY);
    const lower = span[0].value === null ? NO_LOWER : includesLower(span) ? LOWER_INCLUSIVE : 0;
    const upper = span[1].value === null ? NO_UPPER : includesUpper(span) ? UPPER_INCLUSIVE : 0;
    writer.int(1, lower | upper);
    for (const { value } of span) if (value !== null) writer.value(this.subtype, value, context);
  }
}

const named = (prefix: string, oid: number, ...multirangeOids: [number, number]) =>
  [
    identity(`${prefix}range`, [oid, oid + 1], "R", -1),
    identity(`${prefix}multirange`, multirangeOids, "R", -1),
  ] as const;

const within = (fits: typeof exact.fitsInt64, name: string) => (value: exact.Exact) =>
  fits(value) ? value : raise(outOfRange(name));

export const RANGE_FAMILIES: readonly RangeFamily[] = [
  new RangeFamily(named("int4", 3904, 4451, 6150), int4, within(exact.fitsInt32, "integer")),
  new RangeFamily(named("int8", 3926, 4536, 6157), int8, within(exact.fitsInt64, "bigint")),
  new RangeFamily(named("num", 3906, 4532, 6151), numeric),
  new RangeFamily(named("ts", 3908, 4533, 6152), timestamp),
  new RangeFamily(named("tstz", 3910, 4534, 6153), timestamptz),
  new RangeFamily(named("date", 3912, 4535, 6155), date, (days) => checkDate(Number(days))),
];
