// @ts-nocheck: tests need no type annotations
/** The scripts of Prometheus' `promqltest`. Instant queries also run as the middle step of a range. */
import { assert, assertEquals } from "@std/assert";
import { parseFloat64, parsePrometheusDuration, unquote } from "../../../_internal/go_text.ts";
import { SUITES } from "../../../_internal/testing/suites.ts";
import { Re2 } from "../../../parser/regexp/mod.ts";
import { TimeSeriesError } from "../errors.ts";
import { CUSTOM_SCHEMA, EMPTY_HISTOGRAM, listBuckets } from "../histogram_buckets.ts";
import { formatLabels, getLabel, labelsKey, setLabel, toLabelList } from "../labels.ts";
import { ArraySource } from "./_test_source.ts";
import { QueryEngine } from "./engine.ts";
import { parseQuery } from "./parse.ts";
import { printQuery } from "./print.ts";
import { parseSeriesLabels, parseSeriesValues } from "./series_notation.ts";

/** The number of evaluations in each script, and the lines of those that are known to differ. */
const SCRIPTS = {
  aggregators: [160],
  functions: [431],
  operators: [214],
  selectors: [31],
  histograms: [185],
  staleness: [17],
  literals: [25],
  native_histograms: [522],
  extended_vectors: [169],
  duration_expression: [59],
  type_and_unit: [58],
  info: [53],
  "fill-modifier": [46],
  at_modifier: [78],
  collision: [2],
  limit: [37],
  name_label_dropping: [30],
  range_queries: [18],
  subquery: [34],
  trig_functions: [19],
};
const SERIES = /^([\w:]*(?:\{(?!\{)(?:"(?:[^"\\]|\\.)*"|[^"}])*\})?)(?:\s+|$)(.*)$/;
const engine = new QueryEngine();

function commandsOf(text) {
  const commands = [];
  text.split("\n").map((line) => line.trim()).forEach((line, i) => {
    if (/^(?:load|clear|eval)(?:_\w+)?(?:\s|$)/.test(line)) {
      commands.push({ line: i + 1, head: line, body: [] });
    } else if (line !== "" && line[0] !== "#") commands.at(-1).body.push(line);
  });
  return commands;
}

const timeOf = (text) => parsePrometheusDuration(text) ?? Math.round(Number(text) * 1000);

function seriesOf(line) {
  const [, name, values] = /^(?:[\d.+-]|NaN$|Inf$)/i.test(line)
    ? ["", "", line]
    : SERIES.exec(line);
  return {
    labels: parseSeriesLabels(name),
    values: parseSeriesValues(values),
    checksHints: values.includes("_hint"),
  };
}

/** The native histograms with custom buckets that correspond to classic ones. */
function withCustomBuckets(series) {
  const families = new Map();
  for (const { labels, values } of series) {
    const [, name, part] = /^(.*)_(bucket|sum|count)$/.exec(getLabel(labels, "__name__")) ?? [];
    const bound = parseFloat64(getLabel(labels, "le"));
    if (!name || (part === "bucket" && (bound === undefined || Number.isNaN(bound)))) continue;
    const base = setLabel(setLabel(labels, "le", ""), "__name__", name), key = labelsKey(base);
    if (!families.has(key)) families.set(key, { labels: base, steps: [] });
    values.forEach((value, i) => {
      if (typeof value !== "number") return;
      const step = families.get(key).steps[i] ??= { buckets: new Map() };
      if (part !== "bucket") step[part] = value;
      else if (!step.buckets.has(bound)) step.buckets.set(bound, value);
    });
  }
  const histogramOf = ({ buckets, sum = 0, count }) => {
    const bounds = [...buckets.keys()].filter(Number.isFinite).sort((a, b) => a - b);
    const totals = bounds.map((bound) => buckets.get(bound));
    totals.push(buckets.get(Infinity) ?? count ?? totals.at(-1) ?? 0);
    const positive = {
      indexes: [...totals.keys()],
      counts: totals.map((total, i) => total - (totals[i - 1] ?? 0)),
    };
    return {
      ...EMPTY_HISTOGRAM,
      schema: CUSTOM_SCHEMA,
      customBounds: bounds,
      sum,
      count: totals.at(-1),
      positive,
    };
  };
  return [...families.values()].map(({ labels, steps }) => ({
    labels,
    values: steps.map(histogramOf),
  }));
}

function load(source, { head, body }) {
  const [name, interval] = head.split(/\s+/), series = body.map(seriesOf);
  for (
    const { labels, values } of name === "load" ? series : [...series, ...withCustomBuckets(series)]
  ) {
    values.forEach((value, i) =>
      value !== undefined && source.append(labels, i * timeOf(interval), value)
    );
  }
}

function isNear(a, b, checksHints) {
  if (typeof a !== "object" || typeof b !== "object") {
    return a === b || Object.is(a, b) ||
      Math.abs(a - b) / Math.min(Math.abs(a) + Math.abs(b), Number.MAX_VALUE) < 1e-6;
  }
  const [left, right] = [a, b].map((histogram) => {
    const { schema, count, sum, zeroThreshold, customBounds } = histogram;
    const buckets = listBuckets(histogram).flatMap((
      { side, index, count },
    ) => [side, index, count]);
    return [
      schema,
      count,
      sum,
      zeroThreshold,
      ...customBounds,
      ...buckets,
      checksHints && histogram.resetHint,
    ];
  });
  return left.length === right.length && left.every((value, i) => isNear(value, right[i]));
}

function checkSeries(actual, expected, isOrdered) {
  const named = (list) => list.map(({ labels }) => formatLabels(labels));
  const [got, wanted] = [named(actual), named(expected)];
  assertEquals(isOrdered ? got : got.toSorted(), isOrdered ? wanted : wanted.toSorted());
  expected.forEach(({ points, checksHints }, i) => {
    const found = actual[got.indexOf(wanted[i])].points;
    const isSame = found.length === points.length &&
      points.every(([time, value], j) =>
        time === found[j][0] && isNear(value, found[j][1], checksHints)
      );
    if (!isSame) assertEquals(found, points, wanted[i]);
  });
}

function checkMessages(kind, messages, expectations) {
  const wanted = expectations.filter((one) => one.kind === kind);
  const fits = ({ how, text }, message) =>
    how === "msg" ? message === text : !how || new Re2(text).test(message);
  if (expectations.some((one) => one.kind === `no_${kind}`)) assertEquals(messages, []);
  const isMet = wanted.every((one) => messages.some((message) => fits(one, message))) &&
    (wanted.length === 0 || messages.every((message) => wanted.some((one) => fits(one, message))));
  assert(isMet, `expected ${JSON.stringify(wanted)}, got ${JSON.stringify(messages)}`);
}

function pointsOf({ type, result }) {
  return (type === "scalar" ? [{ labels: {}, ...result }] : result).map((series) => ({
    labels: toLabelList(series.labels),
    points: series.timesMs?.map((time, i) => [time, series.values[i]]) ??
      [[series.timeMs, series.value]],
  }));
}

async function evaluate(source, { head, body }) {
  const [, variant, at, from, to, step, query] =
    /^eval(?:_(\w+))?\s+(?:instant\s+at\s+(\S+)|range\s+from\s+(\S+)\s+to\s+(\S+)\s+step\s+(\S+))\s+(.*)$/
      .exec(head);
  const request = {
    query,
    startMs: timeOf(at ?? from),
    ...step && { endMs: timeOf(to), stepMs: timeOf(step) },
  };
  const expectations = [
    { kind: variant },
    ...body.filter((line) => /^expect(?:\s|ed_fail)/.test(line)).map((line) => {
      const [, kind, how, text] = /^expect (\w+)\s*(?:(msg|regex):)?\s*(.*)$/.exec(
        line.replace("expected_fail_message", "expect fail msg:").replace(
          "expected_fail_regexp",
          "expect fail regex:",
        ),
      );
      return { kind, how, text };
    }),
  ];
  const find = (kind) => expectations.find((one) => one.kind === kind);
  const result = await engine.run(source, request).catch((error) => error);
  if (result instanceof Error && !(result instanceof TimeSeriesError && find("fail"))) throw result;
  if (find("fail")) {
    return checkMessages("fail", result instanceof Error ? [result.message] : [], expectations);
  }
  const printed = printQuery(parseQuery(query));
  assertEquals(printQuery(parseQuery(printed)), printed);
  checkMessages("warn", result.warnings, expectations);
  checkMessages("info", result.infos, expectations);
  if (find("string")) return assertEquals(result.result.value, unquote(find("string").text));
  const [, first, , every] = /from (\S+) to (\S+) step (\S+)/.exec(find("range")?.text) ?? [];
  const startMs = first ? timeOf(first) : request.startMs,
    stepMs = every ? timeOf(every) : request.stepMs ?? 0;
  const expected = body.filter((line) => !/^expect(?:\s|ed_fail)/.test(line)).map(seriesOf).map((
    series,
  ) => ({
    ...series,
    points: series.values.flatMap((value, i) =>
      value === undefined ? [] : [[startMs + i * stepMs, value]]
    ),
  }));
  checkSeries(pointsOf(result), expected, find("ordered") !== undefined);
  if (result.type === "matrix" || /\b(?:step|range|start|end)\(\)/.test(query)) return;
  const range = await engine.run(source, {
    query,
    startMs: startMs - 60_000,
    endMs: startMs + 60_000,
    stepMs: 60_000,
  });
  const middle = pointsOf(range).map(({ labels, points }) => ({
    labels,
    points: points.filter(([time]) => time === startMs),
  }));
  checkSeries(middle.filter(({ points }) => points.length > 0), expected, false);
}

for (const [name, [count, ...known]] of Object.entries(SCRIPTS)) {
  const text = await Deno.readTextFile(`${SUITES}/tsdb/promqltest/${name}.test`).catch(() =>
    undefined
  );
  const note = text === undefined
    ? " (ignored: the script is absent from the suite tsdb/promqltest)"
    : "";
  Deno.test(
    `PromQL passes ${count - known.length} of ${count} evaluations of ${name}.test${note}`,
    {
      ignore: text === undefined,
    },
    async () => {
      const commands = commandsOf(text), failures = new Map();
      let source = new ArraySource();
      for (const command of commands) {
        if (command.head === "clear") source = new ArraySource();
        else if (command.head.startsWith("load")) load(source, command);
        else {await evaluate(source, command).catch((error) =>
            failures.set(command.line, `${command.head}: ${error.message}`)
          );}
      }
      assertEquals(commands.filter(({ head }) => head.startsWith("eval")).length, count);
      const report = [...failures].map(([line, message]) =>
        `${line}: ${message.replace(/\s+/g, " ").slice(0, 600)}`
      );
      assert([...failures.keys()].join() === known.join(), `\n${report.join("\n")}`);
    },
  );
}
