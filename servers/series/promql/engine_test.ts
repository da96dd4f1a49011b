// @ts-nocheck: tests need no type annotations
import { assert, assertAlmostEquals, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { randomFractions } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { TimeSeriesError } from "../errors.ts";
import { Matcher } from "../matcher.ts";
import { ArraySource } from "./_test_source.ts";
import { DEFAULT_QUERY_LIMITS, QueryEngine } from "./engine.ts";
import { parseQuery } from "./parse.ts";
import { prettyQuery } from "./print.ts";

function sourceOf(seriesCount, sampleCount, valueOf = (i) => i) {
  const source = new ArraySource();
  for (let s = 0; s < seriesCount; s++) {
    for (let i = 0; i < sampleCount; i++) {
      source.append(["__name__", "x", "s", `${s}`], i * 1000, valueOf(i));
    }
  }
  return source;
}

const limited = (limits) => new QueryEngine({ limits: { ...DEFAULT_QUERY_LIMITS, ...limits } });

async function compareWithSingleSteps(seed) {
  const next = randomFractions(seed), odd = [NaN, Infinity, -Infinity, 1e30, "stale", undefined];
  const source = sourceOf(
    2,
    200,
    () => next() < 0.05 ? odd[Math.floor(next() * 6)] : Math.floor(next() * 9),
  );
  const engine = new QueryEngine();
  const names = "sum avg min max ts_of_max count mad stdvar".split(" ").map((name) =>
    `${name}_over_time`
  );
  for (const name of [...names, "rate", "changes", "resets", "deriv"]) {
    for (const [query, stepMs] of [[`${name}(x[20s])`, 7000], [`${name}(x[3s])`, 11_000]]) {
      const range = { query, startMs: 0, endMs: 220_000, stepMs };
      const { result } = await engine.run(source, range);
      assertEquals(result.length, 2, query);

      const slid = new Map(result.map(({ labels, values }) => [labels.s, [...values]]));
      for (let startMs = 0; startMs <= range.endMs; startMs += stepMs) {
        const run = async (query) => (await engine.run(source, { query, startMs })).result;
        // A 1e30 in the middle of a window adds nothing to its slope but an error of rounding.
        const huge = name === "deriv"
          ? await run(`${query.replace(name, "max_over_time")} == 1e30`)
          : [];

        for (const { labels, value } of await run(query)) {
          const noise = huge.some((series) => series.labels.s === labels.s)
            ? 1e30 * Number.EPSILON
            : 1e-9;
          const rounded = (number) => Math.abs(number) < noise ? 0 : Math.fround(number);
          assert(slid.get(labels.s).length > 0, query);
          assertEquals(
            rounded(slid.get(labels.s).shift()),
            rounded(value),
            `${query} at ${startMs}`,
          );
        }
      }
      assertEquals([...slid.values()], [[], []], query);
    }
  }
}

Deno.test("a window that slides gives what each step gives alone (seeded)", async () => {
  for (const seed of drawSeeds([7])) await compareWithSingleSteps(seed);
});

Deno.test("a regression over an infinite sample is NaN, wherever that lies in the window", async () => {
  const source = sourceOf(1, 20, (i) => i === 10 ? Infinity : i);
  for (const query of ["deriv(x[4s])", "predict_linear(x[4s], 5)"]) {
    const range = { query, startMs: 9000, endMs: 13_000, stepMs: 1000 };
    const { result } = await new QueryEngine().run(source, range);
    assertEquals(result[0].values.slice(1), [NaN, NaN, NaN, NaN], query);
  }
});

Deno.test("an aggregation holds one series at a time, and a result past the limit is refused", async () => {
  const source = sourceOf(50, 100), engine = limited({ maxSamples: 1000 });
  const range = { startMs: 0, endMs: 99_000, stepMs: 1000 };
  const { result, stats, plan } = await engine.run(source, {
    ...range,
    query: "sum(rate(x[5s]))",
    explain: true,
  });
  assertAlmostEquals(result[0].values.at(-1), 50);
  assertEquals([stats.series, stats.samples, stats.peakSamples], [50, 5000, 200]);
  assertEquals(plan.inputs[0], {
    operation: "rate()",
    inputs: [{ operation: "x[5s]", series: 50, samples: 5000, inputs: [] }],
  });
  for (const query of ["x", "max_over_time(x[100y:1ms])", "quantile(0.5, x)"]) {
    await assertRejects(
      () => engine.run(source, { ...range, query }),
      TimeSeriesError,
      "too many samples",
    );
  }
});

Deno.test("a query ends when its signal aborts or its time is up, also while it waits", async () => {
  const engine = limited({ maxConcurrentQueries: 1 }), source = sourceOf(1, 5000);
  const query = "mad_over_time(x[1y])", range = { startMs: 5e6, endMs: 16e6, stepMs: 1000 };
  const controller = new AbortController();
  const running = engine.run(source, { query, ...range, signal: controller.signal }).catch((
    error,
  ) => error);
  const waiting = await engine.run(source, { query: "1", startMs: 0, timeoutMs: 1 }).catch((
    error,
  ) => error);
  assertEquals([waiting.code, waiting.message], ["timeout", "query timed out in query queue"]);
  controller.abort();
  assertEquals((await running).code, "canceled");
  assertEquals((await engine.run(source, { query: "1", startMs: 0 })).result.value, 1);
});

Deno.test("malformed queries get Prometheus' messages", () => {
  const cases = {
    "sum(": "1:5: parse error: unclosed left parenthesis",
    "up{a=1}": '1:6: parse error: unexpected number "1" in label matching, expected string',
    "up up": '1:4: parse error: unexpected identifier "up"',
    "up[5x]": '1:4: parse error: bad number or duration syntax: "5x"',
    "rate(\nup)":
      '2:1: parse error: expected type range vector in call to function "rate", got instant vector',
    '{a=~".*"}': "1:1: parse error: vector selector must contain at least one non-empty matcher",
    "1 > 2": "1:3: parse error: comparisons between scalars must use BOOL modifier",
    "constructor(up)": '1:1: parse error: unknown function with name "constructor"',
    'up{a="b': "1:6: parse error: unterminated quoted string",
  };
  for (const [query, message] of Object.entries(cases)) {
    assertEquals(assertThrows(() => parseQuery(query), TimeSeriesError).message, message);
  }
  for (const query of ["(".repeat(9999), `1${"+1".repeat(9999)}`, `x[1${"+1".repeat(9999)}]`]) {
    assertThrows(() => parseQuery(query), TimeSeriesError, "nested more than 500 levels");
  }
});

Deno.test("any sequence of tokens is evaluated or refused with a typed error (seeded)", async () => {
  const engine = new QueryEngine(), source = sourceOf(2, 5);
  const words =
    'x x x 1 "s" ( ) ) [5s] [5s:] [ ] {s="0"} , + - </ == bool or on(s) group_left @ offset 1m smoothed ' +
    "sum( topk( rate( scalar( vector( info( label_join( histogram_quantile( step() by";
  const tokens = words.split(" ");
  let evaluated = 0;
  for (const seed of drawSeeds([11])) {
    const next = randomFractions(seed);
    for (let i = 0; i < 1_500; i++) {
      const query = Array.from(
        { length: 1 + i % 6 },
        () => tokens[Math.floor(next() * tokens.length)],
      ).join(" ");
      await engine.run(source, { query, startMs: 4000 }).then(
        () => evaluated++,
        (error) => assert(error instanceof TimeSeriesError, `${query}: ${error.stack}`),
      );
    }
  }
  if (IS_SHORT_FORM) assert(evaluated > 100);
});

Deno.test("a matcher knows the values or the prefix that its pattern needs", () => {
  const known = (pattern) => {
    const { alternatives, prefix } = new Matcher("a", "=~", pattern);
    return alternatives ? [...alternatives] : prefix;
  };
  const patterns = ["(a\\.b|c)", "a|", "api-.*", "abc?", "a.*|b", "(a)|(b)", "(?i)a", "a\\d"];
  assertEquals(patterns.map(known), [["a.b", "c"], ["a", ""], "api-", "ab", "", "", "", "a"]);
});

Deno.test("a long query is split over lines", () => {
  const name = "a".repeat(60);
  assertEquals(
    prettyQuery(parseQuery(`SUM(${name}/on(x)${name} offset 90)BY(x)`)),
    `sum by (x) (\n    ${name}\n  / on (x)\n    ${name} offset 1m30s\n)`,
  );
});
