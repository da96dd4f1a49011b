// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { recordedCases, separateSteps } from "../../../_internal/testing/recorded_cases.ts";
import { found, NOW, openStore, sortedJson } from "../_test_helpers.ts";
import { LogsError } from "../errors.ts";
import { parseLabels, parseQuery } from "./parse.ts";

const MAX_QUERY_BYTES = 1000;

async function resultOf(input: string): Promise<string> {
  const [pipeline, ...rows] = input.split("\n");
  await using logs = await openStore();
  const lines = (rows.length > 0 ? rows : [""]).map((row, at) => {
    const [line, metadata = "{}"] = row.split(" | ");
    return { line, time: NOW - 1000 + at, metadata: JSON.parse(metadata) };
  });
  await logs.write({ app: "api" }, lines);
  try {
    return (await found(logs, { query: `{app="api"} ${pipeline}` })).map(({ line, fields }) => {
      const { __error_details__: _, ...shown } = fields ?? {};
      return Object.keys(shown).length === 0 ? line : `${line} ${sortedJson(shown)}`;
    }).join("\n");
  } catch (error) {
    if (error instanceof LogsError && error.code === "bad_data") return "refused";
    throw error;
  }
}

recordedCases("LogQL gives the lines and fields that Loki defines", {
  folder: new URL("../testdata/", import.meta.url),
  files: /^pipelines$/,
  startOurs: () => separateSteps(resultOf),
});

async function metricResultOf(logs, input: string): Promise<string> {
  const [query, ...rows] = input.split("\n");
  if (query === "write") {
    for (const row of rows) {
      const [age, app, ...words] = row.split(" ");
      await logs.write({ app }, [{ line: words.join(" "), time: NOW - 1000 * Number(age) }]);
    }
    return "";
  }

  const period = query.startsWith("range ")
    ? { from: NOW - 40_000, to: NOW, stepMs: 20_000 }
    : { time: NOW };
  try {
    const { series } = await logs.query(query.replace(/^range /, ""), period);
    return series.map(({ labels, timesMs, values }) => {
      const points = values.map((value, i) =>
        `${Number(value.toPrecision(10))}@${(timesMs[i] - NOW) / 1000}`
      );
      return `${sortedJson(labels)} ${points.join(" ")}`;
    }).join("\n");
  } catch (error) {
    if (error instanceof LogsError) return `${error.code}: ${error.message}`;
    throw error;
  }
}

recordedCases("LogQL evaluates metric queries", {
  folder: new URL("../testdata/", import.meta.url),
  files: /^metrics$/,
  async startOurs() {
    const logs = await openStore();
    return {
      run: (input) => metricResultOf(logs, input),
      [Symbol.asyncDispose]: () => logs.close(),
    };
  },
});

Deno.test("parseQuery() takes parentheses around a selector and a range", () => {
  const kinds = {
    '(({a="b"} |= "x"))': "logs",
    'rate((({a="b"}))[1m])': "metric",
    'rate((({a="b"})[1m] |= "x"))': "metric",
  };
  for (const [query, kind] of Object.entries(kinds)) {
    assertEquals(Object.keys(parseQuery(query, MAX_QUERY_BYTES)), [kind], query);
  }
});

Deno.test("parseQuery() names what is wrong with a metric query", () => {
  const rate = 'rate({a="b"}[1m])';
  const messages = {
    [`1 and ${rate}`]: "left leg",
    [`${rate} or 1`]: "right leg",
    [`topk(${rate})`]: "parameter required for operation topk",
    [`topk(0, ${rate})`]: "invalid parameter",
    [`topk(1.5, ${rate})`]: "invalid parameter",
    [`approx_topk(1, ${rate}) by (a)`]: "grouping not allowed",
    [`approx_topk(1, ${rate}) without ()`]: "grouping not allowed",
    'rate({a="b"}[0s])': "at least 1ms",
    'rate((({a="b"}[1m]))': ")",
    '(({a="b"})': ")",
  };
  for (const [query, part] of Object.entries(messages)) {
    assertThrows(() => parseQuery(query, MAX_QUERY_BYTES), LogsError, part, query);
  }
});

Deno.test("parseLabels() reads pairs, and nothing after them", () => {
  assertEquals(parseLabels('{a="1", b="2",}'), [["a", "1"], ["b", "2"]]);
  assertThrows(() => parseLabels('{a="1"} b'), LogsError, "the end of the labels");
});
