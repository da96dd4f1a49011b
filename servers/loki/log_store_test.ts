import {
  assert,
  assertEquals,
  assertGreater,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import {
  found,
  linesIn,
  NOW,
  numbered,
  openStore,
  readUntil,
  surroundings,
  texts,
} from "./_test_helpers.ts";
import { formatLine, type LogLine, LogsError, LogStore, parseTime, type TailEvent } from "./mod.ts";

const HOUR = 3_600_000;

Deno.test("`LogStore.search()` merges sources by time, late lines included", async () => {
  await using logs = await openStore();
  await logs.write({ source: "web-01" }, [
    { time: "2025-01-10 14:32:01", line: "ERROR: Connection refused" },
    { time: "2025-01-10 14:33:02", line: "ERROR: Out of memory" },
    { time: "2025-01-10 13:00:00", line: "ERROR: Too early" },
  ]);
  await logs.flush();
  await logs.write({ host: "web-03" }, [{
    time: "2025-01-10 14:32:15",
    line: "ERROR: Timeout after 30s",
  }, "INFO"]);
  await logs.write({ source: "db-01" }, ["ERROR: Deadlock"]);
  assertEquals(
    (await found(logs, { from: "1h ago", pattern: "ERROR", source: "web-*" })).map((it) =>
      formatLine(it)
    ),
    [
      "[web-01] 2025-01-10 14:32:01 ERROR: Connection refused",
      "[web-03] 2025-01-10 14:32:15 ERROR: Timeout after 30s",
      "[web-01] 2025-01-10 14:33:02 ERROR: Out of memory",
    ],
  );
  assertEquals(await logs.count({ text: "error", ignoreCase: true }), {
    lines: 5,
    sources: { "db-01": 1, "web-01": 3, "web-03": 1 },
  });
});

Deno.test("`LogStore` agrees with a list under random writes, flushes, deletions and searches (seeded)", async () => {
  const words = [
    "alpha",
    "Beta",
    "gamma-ray",
    "Ünïcode",
    "😀",
    "a\nb",
    "",
    "\0",
    "0123456789abcdef01",
    "\u212aelvin",
    "x.y",
    "face1",
    "1 ".repeat(20),
  ];
  const patterns = [
    "alpha",
    "(?i)BETA",
    "mma-r|code",
    "ph.*et",
    "(?i)kelvin",
    "3456789abcdef",
    "a\\nb",
    "^Beta",
    "x\\.y$",
    "alphas?",
    "(?i)A BET",
    "face",
    "a0123",
    "1 1 a",
    "😀{2}",
  ];
  let linesFound = 0;
  let chunksRead = 0;
  for (const seed of drawSeeds(2)) {
    const random = randomIntegers(seed), message = `seed ${seed}`;
    await using logs = await openStore({
      limits: { maxHeadBytes: 6_000 },
      compression: seed % 2 ? undefined : "deflate",
    });
    let model: { source: string; time: number; line: string }[] = [];
    for (let step = 0; step < (IS_SOAK ? 30 : 12); step++) {
      const source = `s${random(3)}`,
        pattern = patterns[random(patterns.length)]!,
        from = NOW - random(60),
        to = from + random(60);
      const regexp = new RegExp(
        pattern.replace("(?i)", ""),
        pattern.startsWith("(?i)") ? "iu" : "u",
      );
      const isChosen = (it: typeof model[0]) =>
        regexp.test(it.line) && it.time >= from && it.time < to;
      const lines = Array.from({ length: random(30) }, () => (
        {
          time: NOW - random(50),
          line: Array.from({ length: random(4) }, () => words[random(words.length)]).join(
            random(2) ? " " : "",
          ),
        }
      ));
      await logs.write(
        { source },
        lines.map((it) => random(4) ? it : { ...it, metadata: { of: it.line + "!" } }),
      );
      model = [...model, ...lines.map((it) => ({ ...it, source }))].sort((a, b) => a.time - b.time);
      const newestFirst = random(2) === 0,
        options = { pattern, from, to, newestFirst },
        all: LogLine[] = [];
      for (
        let page;
        (page = await found(logs, { ...options, limit: 25, cursor: all.at(-1)?.id })).length > 0;
      ) all.push(...page);
      if (newestFirst) all.reverse();
      assertEquals(
        all.map(({ source, timeMs, line }) => ({ source, time: timeMs, line })),
        model.filter(isChosen),
        message,
      );
      assert(all.every(({ fields, line }) => !fields || fields.of === `${line}!`), message);
      linesFound += all.length;
      if (random(10) > 0) continue;
      assertEquals(await logs.delete({ pattern, from, to }), { lines: all.length }, message);
      model = model.filter((it) => !isChosen(it));
    }
    assertEquals(await texts(logs), model.map(({ line }) => line), message);
    assertEquals(logs.stats().lines, model.length);
    chunksRead += logs.stats().chunksRead;
  }
  if (IS_SHORT_FORM) {
    assertGreater(linesFound, 20);
    assertGreater(chunksRead, 0);
  }
});

Deno.test("`LogStore.search()` goes on where it was when its files are replaced under it", async () => {
  for (const newestFirst of [false, true]) {
    await using logs = await openStore();
    for (let i = 0; i < 6; i++) {
      await logs.write(
        { source: `s${i % 2}` },
        numbered(10, 10 * i).map((line, j) => ({ line, time: NOW - 100 + 10 * i + j })),
      );
      if (i < 3) await logs.flush();
    }
    const seen: string[] = [];
    for await (const events of logs.search({ newestFirst })) {
      if (seen.length === 0) {
        await logs.write({ source: "s0" }, ["later"]).then(() => logs.delete({ text: "line 25" }));
      }
      seen.push(...linesIn(events));
    }
    assertEquals(
      newestFirst ? seen.reverse() : seen,
      numbered(60).filter((line) => line !== "line 25"),
    );
  }
});

Deno.test("`LogStore.search()` opens only the chunks whose filter has a rare word, an ID or a field", async () => {
  await using logs = await openStore();
  const random = randomIntegers(7),
    id = () => Array.from({ length: 16 }, () => random(16).toString(16)).join("");
  const ids = Array.from({ length: 30 }, id);
  for (const [i, own] of ids.entries()) {
    const lines = Array.from({ length: 40 }, () => `GET /users request=${id()}`);
    await logs.write({ source: `s${i}` }, [...lines, {
      line: `${i === 7 ? "Segfaulted" : "ok"} ${own}`,
      metadata: { user: `name${i}x` },
    }]);
  }
  await logs.flush();
  const filters = [{ text: "faulte" }, { pattern: "SEGFAULT.*\\d", ignoreCase: true }, {
    text: ids[7],
  }, { query: '{} | user="name7x"' }];
  for (const filter of filters) {
    const before = logs.stats().chunksRead;
    assertEquals(await texts(logs, filter), [`Segfaulted ${ids[7]}`]);
    assert(logs.stats().chunksRead - before <= 2, JSON.stringify(filter));
  }
  assertEquals((await logs.count({ query: '{} | source="s17"' })).lines, 41);
});

Deno.test("a search that starts within many overlapping chunks returns each line in order", async () => {
  await using logs = await openStore();
  const timeOf = (n: number) => NOW - 100_000 + n, all = Array.from({ length: 2_000 }, (_, n) => n);
  for (let stream = 0; stream < 40; stream++) {
    const lines = all.filter((n) => n % 40 === stream)
      .map((n) => ({ time: timeOf(n), line: String(n).padEnd(1_200) }));
    await logs.write({ source: `s${stream}` }, lines);
  }
  await logs.flush();
  const period = { from: timeOf(215), to: timeOf(1_825) }, expected = all.slice(215, 1_825);
  assertEquals((await texts(logs, period)).map(Number), expected);
  const backward = await texts(logs, { ...period, newestFirst: true });
  assertEquals(backward.map(Number), expected.toReversed());
});

Deno.test("late lines do not stretch the chunks of the others over the time between", async () => {
  await using logs = await openStore();
  for (const late of [1, 8, 15]) {
    const lines = numbered(20).map((line, i) => ({
      line: line.padEnd(1_000),
      time: i < late ? "3d ago" : NOW - i,
    }));
    await logs.write({ source: "a" }, lines).then(() => logs.flush());
  }
  assertEquals([
    (await logs.count({ from: "2d ago", to: "1d ago" })).lines,
    logs.stats().chunksRead,
  ], [0, 0]);
  assertEquals([(await logs.count()).lines, logs.stats().chunks], [60, 6]);
});

Deno.test("`LogStore` adds context from the match's own stream, each line once", async () => {
  await using logs = await openStore();
  for (const line of numbered(10)) {
    await Promise.all([
      logs.write({ source: "a" }, [line]),
      logs.write({ source: "b" }, ["other"]),
    ]);
  }
  const shown = (lines: LogLine[]) =>
    lines.map(({ line, isContext }) => line.slice(5) + (isContext ? "" : "!")).join(" ");
  assertEquals(
    shown(await found(logs, { pattern: "[358]", before: 2, after: 1 })),
    "1 2 3! 4 5! 6 7 8! 9",
  );
  assertEquals(
    shown(await found(logs, { pattern: "[38]", before: 2, newestFirst: true, limit: 1 })),
    "8! 7 6",
  );
  const [{ id }] = await found(logs, { text: "line 1" }) as [LogLine];
  await logs.flush();
  assertEquals(shown(await logs.context(id, { after: 2 })), "0 1! 2 3");
  await assertRejects(() => logs.context("1-999"), LogsError, "there is no line");
});

Deno.test("`LogStore.tail()` joins history and new lines without a gap or a double", async () => {
  await using logs = await openStore({ limits: { maxHeadBytes: 3_000 } });
  await logs.write({ source: "a" }, numbered(50));
  const all = logs.tail({ from: 0 }), three = logs.tail({ last: 3 }), fresh = logs.tail();
  const writing = (async () => {
    for (const line of numbered(150, 50)) await logs.write({ source: "a" }, [line]);
  })();
  for (const [tail, start] of [[all, 0], [three, 47], [fresh, 50]] as const) {
    assertEquals(linesIn(await readUntil(tail, "line 199")), numbered(200 - start, start));
    await tail.return();
  }
  await writing;
  assertEquals(logs.stats().tails, 0);
});

Deno.test("`LogStore.tail()` tells a slow reader how many matches it missed, and no other", async () => {
  await using logs = await openStore({ limits: { maxTailBufferBytes: 2_000, maxTails: 2 } });
  const slow = logs.tail({ text: "line" }), fast = logs.tail({ text: "line" });
  await Promise.all([slow.next(), fast.next()]);
  assertThrows(() => logs.tail(), LogsError, "maxTails");
  for (let i = 0; i < 10; i++) {
    await logs.write({ source: "a" }, ["noise", ...numbered(100, 100 * i)]);
    assertEquals(linesIn(await readUntil(fast, `line ${100 * i + 99}`)), numbered(100, 100 * i));
  }
  let next = 0, missed = 0;
  for (const event of await readUntil(slow, "line 999")) {
    if (event.type === "line") assertEquals(event.line, `line ${next++}`);
    if (event.type === "missed") [next, missed] = [next + event.lines, missed + event.lines];
  }
  assert(missed > 500);
  await Promise.all([slow.return(), fast.return()]);
});

Deno.test("`LogStore.tail()` resumes from a cursor, and ends with its signal or the store", async () => {
  await using logs = await openStore();
  const controller = new AbortController(), first = logs.tail({ signal: controller.signal });
  const [{ cursor }] = (await first.next()).value as [TailEvent & { type: "live" }],
    waiting = first.next();
  controller.abort(new Error("enough"));
  await assertRejects(() => waiting, Error, "enough");
  await logs.write({ source: "a" }, [{ line: "late", time: "yesterday" }]);
  const second = logs.tail({ cursor });
  assertEquals(linesIn(await readUntil(second, "late")), ["late"]);
  await Promise.all([
    assertRejects(() => Array.fromAsync(second), LogsError, "closed"),
    logs.close(),
  ]);
});

Deno.test("`LogStore` makes histograms and facets", async () => {
  await using logs = await openStore();
  await logs.write({ app: "api" }, [
    { time: NOW - HOUR, line: '{"status":200,"user":{"id":7}}' },
    { time: NOW - HOUR + 1, line: '{"status":500}', metadata: { "trace.id": "t" } },
    { time: NOW - 1, line: "done status=200 app=x" },
  ]);
  await logs.flush();
  assertEquals(await logs.histogram({ buckets: 4 }), {
    fromMs: NOW - HOUR,
    stepMs: HOUR / 4,
    counts: [2, 0, 0, 1],
  });
  assertEquals(
    (await logs.histogram({ from: "2h ago", to: "now", buckets: 2, text: "500" })).counts,
    [0, 1],
  );
  assertEquals(
    (await logs.facets()).map(({ name, kind, values }) =>
      [name, kind, ...values.map((it) => `${it.value}:${it.lines}`)].join(" ")
    ),
    [
      "app label api:3",
      "status logfmt 200:2 500:1",
      "app_extracted logfmt x:1",
      "trace_id metadata t:1",
      "user_id json 7:1",
    ],
  );
});

Deno.test("`LogStore.patterns()` groups similar lines and finds what is new since yesterday", async () => {
  await using logs = await openStore();
  await logs.write({ source: "a" }, [
    { time: "30h ago", line: "INFO user carol logged in from 10.0.0.9" },
    { time: "30h ago", line: "INFO job finished" },
    "INFO user alice logged in from 10.0.0.1",
    "INFO user bob logged in from 10.0.0.2",
    "INFO user bob logged in from 10.0.0.3",
    "ERROR job finished",
    '{"msg":"disk full","free":0}',
    '{"msg":"disk full","free":12}',
  ]);
  const patterns = await logs.patterns();
  assertEquals(patterns.map(({ pattern, lines, isNew }) => [pattern, lines, isNew]), [
    ["INFO user <_> logged in from <_>", 3, false],
    ['{"msg":"disk full","free":<_>}', 2, true],
    ["ERROR job finished", 1, true],
  ]);
  for (const { pattern, lines } of patterns) {
    assertEquals(
      (await logs.count({ from: "1h ago", query: `{} |> ${JSON.stringify(pattern)}` })).lines,
      lines,
    );
  }
  assertEquals((await logs.patterns({ onlyNew: true, limit: 1 })).map(({ example }) => example), [
    '{"msg":"disk full","free":0}',
  ]);
});

Deno.test("`LogStore.patterns()` ignores terminal escapes", async () => {
  await using logs = await openStore();
  await logs.write({ source: "a" }, [
    "\x1b[31mERROR\x1b[0m disk 1 \x1b[1mfull",
    "ERROR disk 2 full",
  ]);
  const patterns = await logs.patterns();
  assertEquals(patterns.map(({ pattern, lines }) => [pattern, lines]), [[
    "ERROR disk <_> full",
    2,
  ]]);
  assertEquals((await logs.count({ query: '{} | decolorize |> "ERROR disk <_> full"' })).lines, 2);
});

Deno.test("`LogStore` expires lines by age and by source, and frees their space", async () => {
  const { clock } = surroundings();
  await using logs = await openStore({
    clock,
    retentionMs: 5 * HOUR,
    retentionMsBySource: { "debug-*": HOUR / 2 },
  });
  await Promise.all([
    logs.write({ source: "web" }, ["kept"]),
    logs.write({ source: "debug-1" }, ["brief"]),
  ]);
  await assertRejects(
    () => logs.write({ source: "debug-1" }, [{ line: "", time: "1h ago" }]),
    LogsError,
    "timestamp too old",
  );
  const pass = async (ms: number) => await clock.advance(ms).then(() => logs.flush());
  await pass(HOUR / 2 + 1);
  assertEquals(await texts(logs), ["kept"]);
  await pass(1.1 * HOUR);
  assertEquals([logs.stats().lines, logs.stats().streams], [1, 1]);
  await pass(3.5 * HOUR);
  assertEquals([logs.stats().lines, logs.stats().storageBytes], [0, 0]);
});

Deno.test("`LogStore` keeps both times of a line from 1970, and refuses one from the future", async () => {
  await using logs = await openStore();
  const lines = [{ line: "reset", time: 5_000 }, { line: "ahead", time: "2031-01-01" }];
  await assertRejects(() => logs.write({ source: "a" }, lines), LogsError, "timestamp too new");
  assertEquals((await found(logs)).map(({ timeMs, fields }) => [timeMs, fields]), [
    [NOW, { original_time: "1970-01-01T00:00:05.000Z" }],
  ]);
});

Deno.test("`LogStore` limits each source by itself, and stores the valid lines of a batch", async () => {
  const { clock } = surroundings();
  await using logs = await openStore({
    clock,
    limits: {
      maxSourceBytesPerSecond: 100,
      maxStreamsPerSource: 2,
      maxStreams: 4,
      maxLineBytes: 500,
    },
  });
  await logs.write({ source: "noisy" }, ["x".repeat(500)]);
  assertEquals(
    (await assertRejects(() => logs.write({ source: "noisy" }, ["more"]), LogsError)).code,
    "rate_limited",
  );
  const results = await Promise.allSettled(
    ["1", "2", "3"].map((id) => logs.write({ source: "quiet", id }, ["hello"])),
  );
  assertEquals(results.map(({ status }) => status), ["fulfilled", "fulfilled", "rejected"]);
  await clock.advance(2_000);
  const { message } = await assertRejects(
    () => logs.write({ source: "noisy" }, ["é".repeat(251), "short"]),
    LogsError,
  );
  assertStringIncludes(message, "max entry size '500' bytes exceeded");
  assertStringIncludes(message, "total ignored: 1 out of 2");
  await assertRejects(
    () => logs.write({ "bad-name": "x" }, ["a"]),
    LogsError,
    "invalid label name",
  );
  await assertRejects(() => logs.write({}, ["a"]), LogsError, "at least one label");
  await logs.write({ source: "fourth" }, ["a"]);
  await assertRejects(() => logs.write({ source: "fifth" }, ["a"]), LogsError, "raise maxStreams");
  assertEquals((await logs.count()).sources, { fourth: 1, noisy: 2, quiet: 2 });
});

Deno.test("`LogStore` refuses arguments that it would otherwise misread", async () => {
  await using logs = await openStore();
  await logs.write({ source: "a" }, ["kept"]);
  // deno-lint-ignore no-explicit-any
  const loose = logs as any;
  assertThrows(() => loose.search({ since: "1h" }), TypeError, 'Did you mean "from"');
  assertThrows(() => loose.search({ pattern: /a/ }), TypeError, "must be a string");
  for (
    const options of [
      { pattern: "(" },
      { from: "soon" },
      { from: "now", to: "1h ago" },
      { source: [] },
      { cursor: "x" },
      { query: "1" },
    ]
  ) {
    assertEquals(assertThrows(() => logs.search(options), LogsError).code, "bad_data");
  }
  for (
    const args of [[{ a: 1 }, []], [new Map([["a", "b"]]), []], [{ a: "b" }, "text"], [{ a: "b" }, [
      1,
    ]], [{ a: "b" }, [{ message: "x" }]]]
  ) {
    await assertRejects(() => loose.write(...args), TypeError);
  }
  for (
    const filter of [undefined, {}, { query: "{ }" }, { pattern: "" }, { text: "", to: "now" }, {
      source: undefined,
      from: 0,
    }]
  ) {
    await assertRejects(() => loose.delete(filter));
  }
  await assertRejects(
    () => LogStore.open(undefined, { retentionMsBySource: { a: "1h" as never } }),
    TypeError,
  );
  assertEquals(await texts(logs), ["kept"]);
  await logs.close();
  await assertRejects(() => logs.write({ source: "a" }, ["b"]), LogsError, "closed");
});

Deno.test("`parseTime()` reads spans, days and dates", () => {
  const cases = {
    "1h ago": NOW - HOUR,
    "2 Days ago": NOW - 48 * HOUR,
    "1 hour 30 min ago": NOW - 1.5 * HOUR,
    "15m": NOW - HOUR / 4,
    "now-1h": NOW - HOUR,
    "yesterday": NOW - 39 * HOUR,
    "2025-01-10": NOW - 15 * HOUR,
    "2025-01-10T16:00:00.5+0100": NOW + 500,
    "1736521200": NOW,
  };
  for (const [text, timeMs] of Object.entries(cases)) {
    assertEquals(parseTime(text, { nowMs: NOW }), timeMs, text);
  }
  assertEquals(
    parseTime("2025-01-10 14:32", { local: true }),
    new Date(2025, 0, 10, 14, 32).getTime(),
  );
  for (const time of ["2025-02-30", "2025-01-10 25:00", "1", "", "ago", NaN, new Date(NaN)]) {
    assertThrows(() => parseTime(time), LogsError);
  }
});

Deno.test("`formatLine()` lets no line steer a terminal or pass for another", () => {
  const format = (line: string) =>
    formatLine({ source: "a\x1b[2J", timeMs: NOW, line }).replace("[a] 2025-01-10 15:00:00 ", "");
  assertEquals(format("\x1b[31mred\x1b[0m \x1b]0;title\x07\x1bc\x9b2Jend\x1b"), "red end");
  assertEquals(format("a\rb\0\tc\u202e\n[b] forged\n"), "ab\ufffd\tc\ufffd\n  [b] forged");
  assertEquals(format("2025-01-10 15:00:00 once"), "once");
});
