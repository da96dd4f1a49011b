/** The DSL's `function_score`. */
import { MODIFIERS } from "../query/check.ts";
import { type Extended, MEASURE } from "../query/extensions.ts";
import type { FunctionQuery, Query, ScoreFunction } from "../query.ts";
import { defined } from "../query_string/leaves.ts";
import { readGeoDecay } from "./fields/geo.ts";
import type { QueryContext } from "./_query_context.ts";
import { durationMs, plainValue, readAll, type Reader } from "./_reader.ts";
import { readScoreScript } from "./fields/scripts.ts";

type Decay = NonNullable<ScoreFunction["decay"]>;

const SHAPES = ["gauss", "exp", "linear"] as const;

function readDecay(
  reader: Reader,
  shape: typeof SHAPES[number],
  { mapping }: QueryContext,
): ScoreFunction & Extended {
  reader.choice("multi_value_mode", "min");
  const [field, body] = reader.only("field"), isDate = mapping.field(field)?.type === "date";
  if (mapping.field(field)?.type === "geo_point") {
    return { [MEASURE]: readAll(field, body, (options) => readGeoDecay(field, options, shape)) };
  }
  const decay = readAll(field, body, (options) => {
    const distance = (name: string) => {
      if (!isDate || typeof options.json[name] !== "string") return options.number(name);
      return durationMs(options.string(name)!, name);
    };
    const origin = options.value("origin");
    return defined<Decay>({
      field,
      shape,
      origin: isDate
        ? origin === undefined ? undefined : plainValue(origin) as string | number
        : options.number("origin") ?? options.missing("origin"),
      scale: distance("scale") ?? options.missing("scale"),
      offset: distance("offset"),
      decay: options.number("decay"),
    });
  });
  return { decay };
}

function readSeed(reader: Reader, nowMs: number): number {
  reader.ignore("field");
  const text = reader.string("seed") ?? `${nowMs}`;
  return [...text].reduce((hash, one) => Math.imul(hash, 31) + one.codePointAt(0)! >>> 0, 0);
}

function readFunction(reader: Reader, context: QueryContext): ScoreFunction {
  const shape = SHAPES.find((name) => name in reader.json);
  const script = reader.inner("script_score", readScoreScript);
  const plain = defined<ScoreFunction>({
    weight: reader.number("weight"),
    field: reader.inner(
      "field_value_factor",
      (factor) =>
        defined<NonNullable<ScoreFunction["field"]>>({
          name: factor.string("field") ?? factor.missing("field"),
          factor: factor.number("factor"),
          modifier: factor.choice("modifier", ...MODIFIERS),
          missing: factor.number("missing"),
        }),
    ),
    randomSeed: reader.inner("random_score", (random) => readSeed(random, context.nowMs)),
  });
  const decay = shape && reader.inner(shape, (options) => readDecay(options, shape, context));
  return { ...plain, ...decay, ...script && { [MEASURE]: script } };
}

export function readFunctionScore(
  reader: Reader,
  context: QueryContext,
  translate: (query: unknown) => Query,
): Query {
  const optional = (query: unknown) => query === undefined ? undefined : translate(query);
  const functions =
    reader.array("functions")?.map((one) =>
      readAll("function_score", one, (options) => {
        // Elasticsearch reads the queries of a list one after the other, and keeps the last.
        const filter = optional(options.list("filter")?.at(-1));
        return { ...readFunction(options, context), ...filter && { filter } };
      })
    ) ?? [readFunction(reader, context)].filter((one) => Reflect.ownKeys(one).length > 0);
  const scoreMode = reader.choice("score_mode", "multiply", "sum", "avg", "first", "max", "min");
  return defined<FunctionQuery>({
    type: "function",
    query: optional(reader.any("query")),
    functions,
    // Elasticsearch combines nothing for a single function, so `avg` does not divide by its weight.
    scoreMode: functions.length === 1 && !functions[0]!.filter ? "first" : scoreMode,
    boostMode: reader.choice("boost_mode", "multiply", "replace", "sum", "avg", "max", "min"),
    maxBoost: reader.number("max_boost"),
    minScore: reader.number("min_score"),
  });
}
