/**
 * Replays PromQL's cases. A step is one of these:
 *
 * - `load`, with a series and its values on each further line. They are a minute apart, from the second 6000.
 * - A query, which is evaluated at the second 6600.
 * - `range QUERY`, which is evaluated every 150 seconds from 6000 to 6600.
 * - `format QUERY`, which is printed.
 */
import {
  recordedCases,
  separateSteps,
  type Session,
} from "../../../_internal/testing/recorded_cases.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import type { Point, TestSeries } from "../../prometheus/http/_test_client.ts";
import { TimeSeriesError } from "../errors.ts";
import { listBuckets } from "../histogram_buckets.ts";
import type { Value } from "./_column.ts";
import { ArraySource } from "./_test_source.ts";
import { QueryEngine } from "./engine.ts";
import { parseQuery } from "./parse.ts";
import { prettyQuery } from "./print.ts";
import type { QueryValue } from "./result.ts";
import { parseSeriesLabels, parseSeriesValues } from "./series_notation.ts";

const START_MS = 6_000_000;
const END_MS = 6_600_000;
const INTERVAL_MS = 60_000;
const STEP_MS = 150_000;
/** Further digits depend on the order of additions, and on the library of mathematics. */
const DIGITS = 10;
const FEATURES = [
  "native-histograms",
  "promql-delayed-name-removal",
  "promql-duration-expr",
  "promql-experimental-functions",
];
const STEP = /^(?:(?<verb>load|range|format)\s)?(?<text>.*)$/s;
const SERIES = /^(?<labels>\S+) (?<values>.*)$/;
/** The queries whose results have a defined order. */
const ORDERED = /^(?:sort\w*|topk|bottomk)\(/;

type Numeral = number | string;
/** A sample as the HTTP API has it. A bucket ends with its two bounds and its count. */
type Sample = [
  seconds: number,
  value: Numeral | { count: Numeral; sum: Numeral; buckets?: Numeral[][] },
];

interface Row {
  readonly metric?: Record<string, string>;
  readonly samples: Sample[];
}

/** An implementation of PromQL. It throws a `TimeSeriesError` for a query that it refuses. */
interface Evaluator {
  load(series: TestSeries[]): void | Promise<void>;
  format(query: string): string | Promise<string>;
  query(query: string, isRange: boolean): Promise<{ rows: Row[]; notes: string[] }>;
}

function parseSeries(line: string): TestSeries {
  const { labels, values } = SERIES.exec(line)!.groups!;
  const points = parseSeriesValues(values!).flatMap((value, index): Point[] =>
    value === undefined ? [] : [[START_MS + index * INTERVAL_MS, value]]
  );
  return [[...parseSeriesLabels(labels!)], ...points];
}

function showNumber(value: Numeral): string {
  const number = Number(String(value).replace(/Inf$/, "Infinity"));
  return String(Number.isNaN(number) ? value : Number(number.toPrecision(DIGITS)));
}

function showValue(value: Sample[1]): string {
  if (typeof value !== "object") return showNumber(value);
  const buckets = (value.buckets ?? []).map((bucket) => {
    const [lower, upper, count] = bucket.slice(-3).map(showNumber);
    return ` ${lower}..${upper}:${count}`;
  });
  return `<count:${showNumber(value.count)} sum:${showNumber(value.sum)}${buckets.join("")}>`;
}

/** Writes a series. A value has its time, unless that is the second 6600. */
function showRow({ metric, samples }: Row): string {
  const values = samples.sort(([a], [b]) => a - b)
    .map(([seconds, value]) => showValue(value) + (seconds * 1000 === END_MS ? "" : `@${seconds}`))
    .join(" ");
  if (metric === undefined) return values;

  const { __name__: name = "", ...labels } = metric;
  const pairs = Object.entries(labels).map(([label, value]) => `${label}="${value}"`);
  return `${name}{${pairs.sort()}} ${values}`;
}

async function answerOf(evaluator: Evaluator, input: string): Promise<string> {
  const { verb, text = "" } = STEP.exec(input)!.groups!;
  if (verb === "load") {
    await evaluator.load(text.split("\n").map(parseSeries));
    return "";
  }

  try {
    if (verb === "format") return await evaluator.format(text);
    const { rows, notes } = await evaluator.query(text, verb === "range");
    const lines = rows.map(showRow);
    if (!ORDERED.test(input)) lines.sort();
    return [...lines, ...notes.sort()].join("\n") || "nothing";
  } catch (error) {
    if (!(error instanceof TimeSeriesError)) throw error;
    return `${error.code}: ${error.message}`;
  }
}

function sampleOf(timeMs: number, value: Value | string): Sample {
  if (typeof value !== "object") return [timeMs / 1000, value];
  const buckets = listBuckets(value).map(({ lower, upper, count }) => [lower, upper, count]);
  return [timeMs / 1000, { count: value.count, sum: value.sum, buckets }];
}

function rowsOf({ type, result }: QueryValue): Row[] {
  if (type === "matrix") {
    return result.map(({ labels, timesMs, values }) => ({
      metric: labels,
      samples: values.map((value, index) => sampleOf(timesMs[index]!, value)),
    }));
  }
  if (type === "vector") {
    return result.map(({ labels, timeMs, value }) => ({
      metric: labels,
      samples: [sampleOf(timeMs, value)],
    }));
  }
  return [{ samples: [sampleOf(result.timeMs, result.value)] }];
}

function startOurs(): Promise<Session> {
  const source = new ArraySource();
  const engine = new QueryEngine();
  const evaluator: Evaluator = {
    load(series) {
      for (const [labels, ...points] of series) {
        for (const [timeMs, value] of points) source.append(labels, timeMs, value);
      }
    },
    format: (query) => prettyQuery(parseQuery(query)),
    async query(query, isRange) {
      const period = isRange
        ? { startMs: START_MS, endMs: END_MS, stepMs: STEP_MS }
        : { startMs: END_MS };
      const result = await engine.run(source, { query, ...period });
      return { rows: rowsOf(result), notes: [...result.warnings, ...result.infos] };
    },
  };
  return separateSteps((input) => answerOf(evaluator, input));
}

async function callApi(url: string, path: string, body: URLSearchParams) {
  const response = await fetch(`${url}/api/v1/${path}`, { method: "POST", body });
  const answer = await response.json();
  if (response.ok) return answer;
  throw new TimeSeriesError(
    answer.errorType,
    answer.error.replace('invalid parameter "query": ', ""),
  );
}

async function startIncumbent(program = "prometheus"): Promise<Session> {
  // These load the whole database, which a replay does not need.
  const { formOf, writeBody } = await import("../../prometheus/http/_test_client.ts");
  const { send, startProgram, writeConfig } = await import(
    "../../prometheus/http/_test_programs.ts"
  );

  const stack = new AsyncDisposableStack();
  const { path } = stack.use(temporaryFolder());
  const port = freePort();
  const flags = [
    `--config.file=${writeConfig(path, {})}`,
    `--storage.tsdb.path=${path}/data`,
    `--web.listen-address=127.0.0.1:${port}`,
    "--web.enable-remote-write-receiver",
    `--enable-feature=${FEATURES}`,
  ];
  const { url } = stack.use(await startProgram(program, flags, port, "/-/ready"));

  const evaluator: Evaluator = {
    async load(series) {
      // Within one request, all floats are stored before all histograms.
      for (const [labels, ...points] of series) {
        for (const point of points) await send({ url }, writeBody([[labels, point]]));
      }
    },
    format: async (query) => (await callApi(url, "format_query", formOf({ query }))).data,
    async query(query, isRange) {
      const end = END_MS / 1000;
      const form = formOf({ query, time: end, start: START_MS / 1000, end, step: STEP_MS / 1000 });
      const { data, warnings = [], infos = [] } = await callApi(
        url,
        isRange ? "query_range" : "query",
        form,
      );
      const isSingle = data.resultType === "scalar" || data.resultType === "string";

      const rows: Row[] = [];
      for (const series of isSingle ? [{ value: data.result }] : data.result) {
        const { metric, value, histogram, values = [], histograms = [] } = series;
        rows.push({
          metric,
          samples: [value, histogram, ...values, ...histograms].filter(Boolean),
        });
      }
      return { rows, notes: [...warnings, ...infos] };
    },
  };
  return {
    run: (input) => answerOf(evaluator, input),
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

recordedCases("PromQL answers as Prometheus does", {
  folder: new URL("testdata/", import.meta.url),
  startOurs,
  startIncumbent: (_, program) => startIncumbent(program),
});
