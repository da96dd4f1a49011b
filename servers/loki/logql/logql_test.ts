import { assert, assertEquals, assertGreater, assertRejects, assertThrows } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { Re2 } from "../../../parser/regexp/mod.ts";
import { found, NOW, openStore, texts } from "../_test_helpers.ts";
import { LogsError, type LogStore } from "../mod.ts";
import { literalsOf } from "./_literals.ts";
import { parseQuery } from "./parse.ts";

/** Runs a pipeline on some lines, in the head and in a chunk. Each result is its text and its fields. */
async function run(pipeline: string, ...lines: string[]) {
  await using logs = await openStore();
  await logs.write({ app: "api" }, lines);
  const options = { query: `{app="api"} ${pipeline}` }, recent = await found(logs, options);
  await logs.flush();
  assertEquals(await found(logs, options), recent);
  return recent.map(({ line, fields }) => {
    const { __error_details__: _, ...rest } = fields ?? {};
    return [line, rest] as const;
  });
}

const fieldsOf = async (pipeline: string, line: string) => (await run(pipeline, line))[0]![1];
const kept = async (pipeline: string, ...lines: string[]) =>
  (await run(pipeline, ...lines)).map(([line]) => line);

Deno.test("LogQL filters lines by text, expression, pattern and address", async () => {
  const lines = ["GET /a from 10.1.2.3:80", "POST /b from 110.1.2.3", "get /c from [2001:db8::5]"];
  const cases = {
    '|= "GET"': [0],
    '!= "GET" or "POST"': [2],
    '|= "/a" or "/c" != "db8"': [0],
    "|~ `(?i)^get`": [0, 2],
    '!~ "/[ab] "': [2],
    '|> "<_> /b from <_>"': [1],
    '!> "GET <_>"': [1, 2],
    '|= ip("10.0.0.0/8")': [0],
    '!= ip("2001:db8::1-2001:db8::8")': [0, 1],
    '|= "" # a comment': [0, 1, 2],
  };
  for (const [pipeline, rows] of Object.entries(cases)) {
    assertEquals(
      await kept(pipeline, ...lines),
      rows.map((i) => lines[i]),
      pipeline,
    );
  }
});

Deno.test("LogQL's `json` flattens objects, keeps the digits of numbers and follows paths", async () => {
  const line =
    '{"id":9007199254740993,"ok":true,"app":"x","req":{"user-agent":"a\\n\\u00e9","ms":1.50},"list":[1,{"a":2}],"no":null}';
  assertEquals(await fieldsOf("| json", line), {
    id: "9007199254740993",
    ok: "true",
    app_extracted: "x",
    req_user_agent: "a\né",
    req_ms: "1.50",
  });
  assertEquals(
    await fieldsOf('| json ok, a="list[1].a", b=`req["user-agent"]`, c="list", d="x.y"', line),
    { ok: "true", a: "2", b: "a\né", c: '[1,{"a":2}]' },
  );
  for (
    const broken of [
      "text",
      '{"a"',
      '{"a":"b',
      '{"a":'.repeat(10_000),
      `{"a":${"[".repeat(10_000)}`,
    ]
  ) {
    assertEquals((await fieldsOf("| json", broken)).__error__, "JSONParserErr");
  }
  assertEquals(await kept('| json | __error__=""', "text", "{}"), ["{}"]);
  assertEquals(await run('| unpack |= "a b"', '{"_entry":"a\\u0020b","pod":"p"}'), [["a b", {
    pod: "p",
  }]]);
});

Deno.test("LogQL's `logfmt`, `pattern` and `regexp` extract fields", async () => {
  const line = 'at=info msg="said \\"hi\\"" flag a==b fwd.ip=1.2.3.4 at=second';
  assertEquals(await fieldsOf("| logfmt", line), {
    at: "info",
    msg: 'said "hi"',
    fwd_ip: "1.2.3.4",
  });
  assertEquals(await fieldsOf("| logfmt --strict", line), {
    at: "info",
    msg: 'said "hi"',
    __error__: "LogfmtParserErr",
  });
  assertEquals(await fieldsOf('| logfmt at, ip="fwd.ip"', line), { at: "info", ip: "1.2.3.4" });
  const access = '1.2.3.4 - "GET /a" 200';
  assertEquals(await fieldsOf('| pattern `<ip> - "<method> <_>" <status> <size>`', access), {
    ip: "1.2.3.4",
    method: "GET",
    status: "200",
  });
  assertEquals(await fieldsOf('| regexp `"(?P<method>\\w+) (?P<path>[^"]*)`', access), {
    method: "GET",
    path: "/a",
  });
});

Deno.test("LogQL compares fields as text, numbers, durations, sizes and addresses", async () => {
  const lines = [
    "n=5 took=100ms size=2KiB ip=10.0.0.1",
    "n=-7 took=1m30s size=2kB ip=::1",
    "other=1",
  ];
  const cases = {
    "n > -7": [0],
    "n == -7": [1],
    'n != "5"': [1, 2],
    "took = 0.1s": [0],
    "took >= 1.5m": [1],
    "size > 2000B": [0],
    'ip != ip("10.0.0.0/24")': [1],
    'other="1" or n=5 and took > 1s': [2],
    '(other="1" or n=5), took < 1s size > 1KB': [0],
    'n =~ "5|7"': [0],
  };
  for (const [filter, rows] of Object.entries(cases)) {
    assertEquals(
      await kept(`| logfmt | ${filter}`, ...lines),
      rows.map((i) => lines[i]),
      filter,
    );
  }
  assertEquals((await fieldsOf("| logfmt | n > 1", "n=many")).__error__, "LabelFilterErr");
});

Deno.test("LogQL formats lines and labels, and drops and keeps labels", async () => {
  const line = 'name=" Ada " ms=2500 list=[1,2] day=10/Jan/2025:14:32:01+0100';
  const cases = {
    "{{.name | trim | upper}}:{{.missing}}:{{div .ms 1000}}:{{divf .ms 1000}}": "ADA::2:2.5",
    '{{if gt (int .ms) 100}}slow{{else}}fast{{end}} {{printf "%-6.3s|" .name}}': "slow  Ad   |",
    "{{range $i, $n := fromJson .list}}{{$i}}={{$n}};{{end}}": "0=1;1=2;",
    '{{__line__ | trunc 4}} {{__timestamp__ | date "2006-01-02"}} {{default "-" .missing}}':
      "name 2025-01-10 -",
    '{{regexReplaceAll "(\\\\d)5" .ms "${1}x"}} {{Replace .ms "0" "o" 1}} {{alignRight 5 .ms}}':
      "2x00 25o0  2500",
    '{{toDate "02/Jan/2006:15:04:05-0700" .day | unixEpoch}} {{or .missing .app}} {{round 1.255 1}}':
      "1736515921 api 1.3",
  };
  for (const [template, text] of Object.entries(cases)) {
    assertEquals(await kept(`| logfmt | line_format \`${template}\``, line), [text]);
  }
  assertEquals(await kept('| line_format "new" |= "new"', "old"), ["new"]);
  assertEquals(await kept('| decolorize |= "red text"', "\x1b[31mred\x1b[0m text"), ["red text"]);
  assertEquals(
    await fieldsOf('| logfmt | label_format x=a, y="{{.a}}{{.b}}" | drop b, c="no"', "a=1 b=2 c=3"),
    { x: "1", y: "12", c: "3" },
  );
  assertEquals(await fieldsOf('| logfmt | keep a, b="1"', "a=1 b=2 c=3"), { a: "1" });
  for (
    const template of [
      "{{div 1 0}}",
      '{{repeat 99999 "x"}}',
      '{{repeat 9999999 "x"}}',
      '{{repeat 2000 "a" | replace "a" (repeat 2000 "b")}}',
    ]
  ) {
    assertEquals(
      (await fieldsOf(`| line_format \`${template}\``, "x")).__error__,
      "TemplateFormatErr",
    );
  }
});

async function requests(): Promise<LogStore> {
  const logs = await openStore({ limits: { maxSeries: 3 } });
  const at = (secondsAgo: number, line: string) => ({ time: NOW - 1000 * secondsAgo, line });
  await logs.write({ host: "a" }, [
    at(60, "ms=1000 path=/x"),
    at(50, "ms=10 path=/x"),
    at(40, "ms=20 path=/y"),
  ]);
  await logs.flush();
  await logs.write({ host: "a" }, [at(0, "ms=60 path=/x")]);
  await logs.write({ host: "b" }, [at(10, "ms=7 path=/x level=error")]);
  return logs;
}

Deno.test("LogQL's metric queries aggregate over windows that leave out their start", async () => {
  await using logs = await requests();
  const unwrapped = '{host="a"} | logfmt | unwrap ms [1m]';
  const cases = {
    "count_over_time({}[1m])": "a:3 b:1",
    "sum(rate({}[2m])) * 120": ":5",
    'bytes_over_time({host="b"}[1m])': "b:24",
    "count_over_time({}[20s] offset 45s)": "a:2",
    "sum by (path) (count_over_time({} | logfmt [2m]))": "/x:4 /y:1",
    "sum by (detected_level) (count_over_time({} | drop __error__ [2m]))": "error:1 unknown:4",
    [`sum_over_time(${unwrapped})`]: "a,/x:70 a,/y:20",
    [`quantile_over_time(0.75, ${unwrapped}) by (host)`]: "a:40",
    [`avg_over_time(${unwrapped}) without (path)`]: "a:30",
    [`max_over_time(${unwrapped}) by () - min_over_time(${unwrapped}) by ()`]: ":50",
    [`first_over_time(${unwrapped}) by () + last_over_time(${unwrapped}) by ()`]: ":70",
    [`stdvar_over_time(${unwrapped}) by (path)`]: "/x:625 /y:0",
    'rate_counter({host="a"} | logfmt | drop path | unwrap ms [1m])': "a:1",
    'absent_over_time({host="c"}[1m]) or absent_over_time({host="a"}[1m])': "c:1",
    "topk(1, count_over_time({}[1m]))": "a:3",
    "sort(count_over_time({}[1m]))": "b:1 a:3",
    "count_over_time({}[1m]) > 2": "a:3",
    "count_over_time({}[1m]) / on() group_left sum(count_over_time({}[1m]))": "a:0.75 b:0.25",
    'label_replace(vector(1), "k", "v", "", "")': "v:1",
    "1 + 2 * 2 ^ 3 ^ 0 - -1": ":6",
  };
  for (const [query, expected] of Object.entries(cases)) {
    const { series } = await logs.query(query, { time: NOW });
    assertEquals(
      series.map(({ labels, values }) => `${Object.values(labels)}:${values}`).join(" "),
      expected,
      query,
    );
  }
  const { series } = await logs.query("sum(count_over_time({}[15s]))", {
    from: NOW - 60_000,
    to: NOW,
    stepMs: 20_000,
  });
  assertEquals(series, [{
    labels: {},
    timesMs: [NOW - 60_000, NOW - 40_000, NOW],
    values: [1, 2, 2],
  }]);
});

Deno.test("a range query has the values of the instant queries at its steps (seeded)", async () => {
  for (const seed of drawSeeds([3])) {
    await using logs = await openStore();
    const random = randomIntegers(seed),
      times = Array.from({ length: 200 }, () => NOW - random(100));
    await logs.write({ app: "a" }, times.map((time) => ({ time, line: "" })));
    for (const [rangeMs, stepMs] of [[7, 7], [3, 10], [25, 4], [500, 9]] as const) {
      const [series] = (await logs.query(`count_over_time({}[${rangeMs}ms])`, {
        from: NOW - 80,
        to: NOW + 30,
        stepMs,
      })).series;
      for (let endMs = NOW - 80; endMs <= NOW + 30; endMs += stepMs) {
        const expected = times.filter((time) => time > endMs - rangeMs && time <= endMs).length;
        assertEquals(
          series!.values[series!.timesMs.indexOf(endMs)] ?? 0,
          expected,
          `${rangeMs} by ${stepMs}`,
        );
      }
    }
  }
});

Deno.test("a metric query fails on lines with errors, and at its limits", async () => {
  await using logs = await requests();
  await assertRejects(
    () => logs.query("sum(rate({} | json [1m]))"),
    LogsError,
    "pipeline error: 'JSONParserErr'",
  );
  await assertRejects(
    () => logs.query("sum_over_time({} | logfmt | unwrap path [1m])"),
    LogsError,
    "SampleExtractionErr",
  );
  assertEquals(
    (await logs.query('sum_over_time({} | logfmt | unwrap path | __error__="" [1m])')).series,
    [],
  );
  await assertRejects(
    () => logs.query("rate({} | logfmt [2m])"),
    LogsError,
    "maximum number of series (3)",
  );
  await assertRejects(
    () => logs.query("vector(1)", { from: "1d ago", stepMs: 1 }),
    LogsError,
    "11,000 points",
  );
  await assertRejects(
    () => logs.query("rate({}[1m])", { signal: AbortSignal.abort(new Error("enough")) }),
    Error,
    "enough",
  );
});

Deno.test("LogQL says where a query is wrong, and throws nothing else for any text", async () => {
  const messages = {
    '{a="b"}\n  | jsn': "line 2, col 5: syntax error: unexpected jsn",
    '{a=~"("}': "line 1, col 5",
    "error": "expecting a stream selector",
    "sum({})": "expecting a metric query",
    "avg_over_time({}[1m])": "invalid aggregation avg_over_time without unwrap",
    "rate({}[1m]) by (a)": "grouping not allowed",
    '{} | pattern "<a><b>"': "consecutive",
    '{} | line_format "{{nope}}"': "nope",
    ["(".repeat(5_000) + "1"]: "nested too deeply",
    [`{} | ${"(".repeat(5_000)}`]: "nested too deeply",
    ["1^".repeat(5_000) + "1"]: "too many operators",
    [" ".repeat(20_000)]: "maxQueryBytes",
  };
  for (const [query, message] of Object.entries(messages)) {
    assertThrows(() => parseQuery(query, 16_384), LogsError, message);
  }
  const whole =
    'topk(2, sum by (a) (rate({a=~"b"} |= ip("::1") or "c" | json x="y[0]" | x > 1s or y="z" | unwrap bytes(x) [1m] offset 1h))) > bool 1';
  for (let at = 0; at < whole.length; at++) {
    for (const query of [whole.slice(0, at), whole.slice(0, at) + whole.slice(at + 1)]) {
      try {
        parseQuery(query, 16_384);
      } catch (error) {
        assert(error instanceof LogsError, query);
      }
    }
  }
  await using logs = await openStore();
  await logs.write({ app: "a" }, [`b${"a".repeat(50_000)}`]);
  assertEquals(await texts(logs, { pattern: "(a*)*a+b" }), []);
});

Deno.test("the literals of a regular expression are in every text that it matches (seeded)", () => {
  const atoms = [
    "a",
    "b",
    "ab",
    "c",
    "|",
    "(",
    ")",
    "(?:",
    "(?i)",
    "(?i:",
    "*",
    "?",
    "+",
    "{0}",
    "{1,2}",
    "{",
    "[a|(]",
    "[]a]",
    "[[:alpha:]]",
    "\\.",
    "\\x61",
    "\\141",
    "\\pL",
    "\\b",
    ".",
    "^",
    "\\Qa|\\E",
    "]",
  ];
  let matches = 0;
  for (const seed of drawSeeds(1)) {
    const random = randomIntegers(seed),
      pick = (items: readonly string[], most: number) =>
        Array.from({ length: 1 + random(most) }, () => items[random(items.length)]).join("");
    for (let round = 0; round < 200; round++) {
      const pattern = pick(atoms, 5);
      let regexp: Re2;
      try {
        regexp = new Re2(pattern);
      } catch {
        continue;
      }
      const literals = literalsOf(pattern);
      for (let i = 0; literals && i < 20; i++) {
        const text = pick([..."aabbcA.{]|"], 5),
          has = (part: string) => (literals.ignoreCase ? text.toLowerCase() : text).includes(part);
        const passes = literals.texts.some(has) && literals.others.every(has);
        assert(regexp.test(text) ? passes : !passes || !literals.isExact, `${pattern} on ${text}`);
        if (regexp.test(text)) matches++;
      }
    }
  }
  if (IS_SHORT_FORM) assertGreater(matches, 20);
});
