/** The fields whose values are objects, or that index their values in further fields of their own. */
import { isContainer } from "../_exact_json.ts";
import type { FieldInfo } from "../_field_info.ts";
import type { Long } from "../_longs.ts";
import type { Analyzer } from "../analysis/analyzer.ts";
import type { Field } from "../schema.ts";
import { completionTerms } from "./completion.ts";
import { parsePoint, pointTerm } from "./geo.ts";
import { toNanos } from "./nanos.ts";
import { intervalOf } from "./ranges.ts";

/** Returns the terms or numbers of a value in a document; undefined if it does not fit. */
export type Encoding = (
  field: FieldInfo,
  value: unknown,
  document: unknown,
) => (string | Long)[] | undefined;

/** A variant that a field has without declaring it. Patterns do not find one whose suffix starts with `#`. */
export interface Part {
  suffix: string;
  definition: Field;
  encode?: Encoding;
  /** Changes the main field's analyzers. */
  wrap?(analyzer: Analyzer, isForQueries: boolean): Analyzer;
}

export const NANOS = "#nanos";
export const PARENT = "#parent";
const MAX_PREFIX_LENGTH = 20;

/** Lucene keeps 9 significant bits of a feature. */
export function roundFeature(value: number): number {
  const bits = new Int32Array(Float32Array.of(value).buffer);
  bits[0]! &= -1 << 15;
  return new Float32Array(bits.buffer)[0]!;
}

/** Returns the name of a document's relation, and the id of its parent if it is a child. */
function relationOf({ definition }: FieldInfo, value: unknown): [string, ...string[]] | undefined {
  const { name, parent } = isContainer(value) ? value as Record<string, unknown> : { name: value };
  const relations = definition.relations!;
  if (typeof name !== "string" || isContainer(parent)) return undefined;
  if (Object.values(relations).some((children) => children.includes(name))) {
    return (parent ?? null) === null ? undefined : [name, `${parent}`];
  }
  return Object.hasOwn(relations, name) ? [name] : undefined;
}

const ENCODINGS: Partial<Record<Field["type"], Encoding>> = {
  completion: completionTerms,
  geo_point(_, value) {
    const point = parsePoint(value);
    return point && [pointTerm(point)];
  },
  range(field, value) {
    const interval = intervalOf(field, value);
    return interval && interval[0] <= interval[1] ? [interval.join(" ")] : undefined;
  },
  // A feature's term is its name, NUL, and its value.
  features(_, value) {
    const entries = isContainer(value) ? Object.entries(value) : [];
    const fits = entries.every(([, number]) => number === null || Number(`${number}`) > 0);
    if (!isContainer(value) || !fits) return undefined;
    return entries.filter(([, number]) => number !== null)
      .map(([name, number]) => `${name.toWellFormed()}\0${Number(number)}`);
  },
};

export function encodingOf({ type, relations }: Field): Encoding | undefined {
  return relations ? (field, value) => relationOf(field, value)?.slice(0, 1) : ENCODINGS[type];
}

/** Makes an analyzer of each `size` words in a row, or for `isPrefixes` of all their beginnings. */
function shingled(analyzer: Analyzer, size: number, isPrefixes: boolean): Analyzer {
  return {
    normalize: (text) => analyzer.normalize(text),
    analyze(text, sink) {
      const words: [term: string, start: number, end: number][] = [];
      const used = analyzer.analyze(text, (term, position, start, end) => {
        words[position] ??= [term, start, end];
      });
      const count = isPrefixes ? words.length : used - size + 1;
      for (let position = 0; position < count; position++) {
        if (words[position] === undefined) continue;
        const row = Array.from({ length: size }, (_, at) => words[position + at]);
        const term = row.map((word) => word?.[0] ?? "").join(" ");
        const place = [position, row[0]![1], row.findLast(Boolean)![2], 1] as const;
        if (!isPrefixes) sink(term, ...place);
        const letters = isPrefixes ? [...term].slice(0, MAX_PREFIX_LENGTH) : [];
        for (const at of letters.keys()) sink(letters.slice(0, at + 1).join(""), ...place);
      }
      return Math.max(0, count);
    },
  };
}

export function partsOf(field: FieldInfo): Part[] {
  const { nanos, relations, shingles = 1, copyTo: _, ...definition } = field.definition;
  if (nanos) {
    const encode: Encoding = (_, value) => {
      const exact = toNanos(field, value);
      return exact >= 0 && exact < 2 ** 63 ? [exact] : undefined;
    };
    const { ignoreMalformed = false, nullValue } = definition;
    return [{
      suffix: NANOS,
      definition: { type: "long", ignoreMalformed, ...nullValue !== undefined && { nullValue } },
      encode,
    }];
  }
  if (relations) {
    const encode: Encoding = (_, value) => relationOf(field, value)?.slice(1) ?? [];
    return [{ suffix: PARENT, definition: { type: "keyword" }, encode }];
  }
  if (shingles === 1) return [];
  return [
    ...Array.from({ length: shingles - 1 }, (_, at): Part => ({
      suffix: `._${at + 2}gram`,
      definition,
      wrap: (analyzer) => shingled(analyzer, at + 2, false),
    })),
    {
      suffix: "._index_prefix",
      definition: { ...definition, norms: false },
      wrap: (analyzer, isForQueries) => shingled(analyzer, shingles, !isForQueries),
    },
  ];
}
