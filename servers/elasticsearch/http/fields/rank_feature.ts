/** The `rank_feature` query, which scores by a number that says how good a document is. */
import { roundFeature } from "../../fields/encodings.ts";
import type { Query } from "../../query.ts";
import type { PerDocument } from "../../query/context.ts";
import { checked, customQuery, eachMatch, rescored, valuesIn } from "../../query/extensions.ts";
import { illegal } from "../_failure.ts";
import { mappingOfField } from "../_mappings.ts";
import type { QueryContext } from "../_query_context.ts";
import type { Json, Reader } from "../_reader.ts";

/** Returns a function of the feature and of the pivot that Lucene would guess. */
function readFunction(
  reader: Reader,
  isPositive: boolean,
): (value: number, guess: () => number) => number {
  const pivotOf = (options: Reader): number | undefined => {
    const pivot = options.number("pivot");
    if (pivot !== undefined && pivot <= 0) throw illegal(`pivot must be > 0, got: ${pivot}`);
    return pivot;
  };
  const [given, ...others] = [
    reader.inner("linear", () => (value: number) => value),
    reader.inner("log", (options) => {
      const scaling = options.number("scaling_factor") ?? options.missing("scaling_factor");
      if (!isPositive || scaling < 1) {
        throw illegal("[log] needs a positive score impact and a [scaling_factor] of at least 1");
      }
      return (value: number) => Math.log(scaling + value);
    }),
    reader.inner("sigmoid", (options) => {
      const pivot = pivotOf(options) ?? options.missing("pivot");
      const exponent = options.number("exponent") ?? options.missing("exponent");
      return (value: number) => 1 - pivot ** exponent / (value ** exponent + pivot ** exponent);
    }),
    reader.inner("saturation", (options) => {
      const pivot = pivotOf(options);
      return (value: number, guess: () => number) => value / (value + (pivot ?? guess()));
    }),
  ].filter((one) => one !== undefined);
  if (others.length > 0) {
    throw illegal("Can only specify one of [log], [saturation], [sigmoid] and [linear]");
  }
  return given ?? ((value, guess) => value / (value + guess()));
}

/** Averages the bits of the values, which comes close to their geometric mean. */
function guessPivot(values: readonly number[]): number {
  const bits = new Int32Array(Float32Array.from(values).buffer);
  const mean = Math.floor(
    Math.fround(bits.reduce((sum, one) => sum + (one >>> 15), 0) / bits.length),
  );
  return new Float32Array(Int32Array.of(mean << 15).buffer)[0]!;
}

export function readRankFeature(reader: Reader, { mapping }: QueryContext): Query {
  const name = reader.string("field") ?? reader.missing("field");
  const dot = name.lastIndexOf(".");
  const outer = mapping.field(name.slice(0, Math.max(0, dot)));
  const field = outer?.type === "features" ? outer : mapping.field(name);
  const { type, positive_score_impact: impact = true } = field
    ? mappingOfField(field.definition)
    : {} as Json;
  const isPositive = `${impact}` === "true";
  const scoreOf = readFunction(reader, isPositive);
  if (field === undefined) return { type: "none" };
  if (field !== outer && type !== "rank_feature") {
    throw illegal(
      `[rank_feature] query only works on [rank_feature] fields and features of [rank_features] fields, not [${type}]`,
    );
  }
  const prefix = `${name.slice(dot + 1)}\0`;
  const judging =
    <Result>(judge: (feature: number) => Result): PerDocument<Result> => (context, segment) => {
      const read = valuesIn(segment, context.field(field.name)!);
      return (doc) => {
        const found = read(doc).find((one) => typeof one !== "string" || one.startsWith(prefix));
        const value = Math.fround(
          Number(typeof found === "string" ? found.slice(prefix.length) : found ?? 0),
        );
        return judge(value > 0 ? roundFeature(isPositive ? value : 1 / value) : 0);
      };
    };
  return customQuery([{ type: "exists", field: field.name }], (scope, [exists]) => {
    const matches = checked(scope, exists!, judging((feature) => feature > 0));
    let pivot: number | undefined;
    const guess = (): number => {
      if (pivot !== undefined) return pivot;
      const values: number[] = [];
      eachMatch(scope.context, matches, ({ segment }) => {
        const add = judging((feature) => values.push(feature))(scope.context, segment);
        return (doc) => add(doc, () => 0);
      });
      return pivot = guessPivot(values);
    };
    return rescored(
      scope,
      matches,
      judging((feature) => scope.boost * scoreOf(feature, guess)),
      `the feature ${name}, of:`,
    );
  });
}
