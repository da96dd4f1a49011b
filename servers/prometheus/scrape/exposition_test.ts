// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { formatLabels, TimeSeriesError } from "../../series/internal.ts";
import { parseExposition } from "./_test_exposition.ts";

function read(text, format = "prometheus") {
  return Array.from(
    parseExposition(text, { format }),
    (it) =>
      it.kind === "sample"
        ? [formatLabels(it.labels), it.value, it.timeMs]
        : [it.metric, it.type, it.help, it.unit],
  );
}

Deno.test("parseExposition() reads Prometheus' format with blanks, escapes and quoted names", () => {
  const text = '\ufeff# HELP a One\\nline \\\\ "\r\n# TYPE a untyped\n# a comment\n\n' +
    ' a { z = "}\\"\\n\\x" , b="", } \t-Inf -12 \n{"b.c","é"="😀"} 1e3\nd:e Nan';
  assertEquals(read(text), [
    ["a", "unknown", 'One\nline \\ "', ""],
    ["a", "unknown", 'One\nline \\ "', ""],
    ['{__name__="a", z="}\\"\\n\\\\x"}', -Infinity, -12],
    ['{__name__="b.c", "é"="😀"}', 1000, undefined],
    ['{__name__="d:e"}', NaN, undefined],
  ]);
});

Deno.test("parseExposition() reads OpenMetrics' seconds and units, and drops exemplars", () => {
  const text = '# TYPE a_s counter\n# UNIT a_s s\na_s_total 2 1.001 # {id="x"} 1 2\n# EOF\n';
  assertEquals(read(text, "openmetrics").slice(1), [
    ["a_s", "counter", "", "s"],
    ['{__name__="a_s_total"}', 2, 1001],
  ]);
  assertThrows(() => read("a 1\n", "openmetrics"), TimeSeriesError, "does not end with # EOF");
});

Deno.test("parseExposition() names the line and the fault", () => {
  const cases = {
    "<html>": 'expected a metric name, got "<html>"',
    "a-1": "expected a space before a value",
    "a 0x1": 'expected a value, got "0x1"',
    "a 1 1.5": "invalid timestamp 1.5",
    "a 1 2 3": 'expected the end of the line, got "3"',
    'a{b="1",b="2"} 1': 'label name "b" is not unique',
    'a{"b"} 1': 'label name "__name__" is not unique',
    '{b="1"} 1': "the series has no metric name",
    'a{b="1\\': "expected a closing quote",
    "# TYPE a set": "expected a metric type",
  };
  for (const [line, reason] of Object.entries(cases)) {
    assertThrows(() => read(`ok 1\n${line}\n`), TimeSeriesError, `line 2: ${reason}`);
  }
});

Deno.test("parseExposition() refuses a comma after the last label only if it is strict", () => {
  const parse = (line, strict) => [
    ...parseExposition(`# TYPE a counter\n${line}\n# EOF\n`, { format: "openmetrics", strict }),
  ];
  for (const line of ['a_total{b="1",} 2', 'a_total 2 # {id="x",} 1']) {
    assertEquals(parse(line, false)[1].value, 2);
    assertThrows(
      () => parse(line, true),
      TimeSeriesError,
      "line 2: a comma follows the last label",
    );
  }
  assertEquals(parse('a_total{b=",}"} 2', true)[1].value, 2);
});
