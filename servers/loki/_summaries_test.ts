import { assertEquals, assertRejects } from "@std/assert";
import { decodeLine } from "./_decode_line.ts";
import { toJson } from "./_output.ts";
import { found, NOW, openStore, texts } from "./_test_helpers.ts";
import { compileLayout } from "../common/go_time_layout.ts";
import { UTC } from "../../_internal/time_zone.ts";
import { LogsError } from "./mod.ts";

Deno.test("`LogStore.patterns()` joins lines with the same keys and level if most words agree", async () => {
  const cases: [lines: string[], patterns: string[]][] = [
    [["a b c d e", "a b c x y"], ["a b c <_> <_>"]],
    [["a b c d e", "a b x y z"], ["a b c d e", "a b x y z"]],
    [["a b c d", "a b c x", "a b y z"], ["a b <_> <_>"]],
    [["a b c d e", "v w x d e", "v w x d y"], ["v w x d <_>", "a b c d e"]],
    [["INFO a b c", "WARN a b c"], ["INFO a b c", "WARN a b c"]],
    [["a b c k=v", "a b c l=v", "a b c k=w"], ["a b c k=<_>", "a b c l=v"]],
    [['a b c {"k":"v"}', 'a b c {"l":"v"}', 'a b c {"k":"w"}'], [
      'a b c {"k":"<_>"}',
      'a b c {"l":"v"}',
    ]],
    [['a b c {"k":1}', 'a b c {"k":22}', 'a b c {"k":true}'], [
      'a b c {"k":<_>}',
      'a b c {"k":true}',
    ]],
    [["a b c : d", "a b c x d", "a b c,x d"], ["a b c : d", "a b c x d", "a b c,x d"]],
    [["a b c ", "a b c d"], ["a b c ", "a b c d"]],
    [["1 2 3 a", "1 2 3 b"], ["<_> <_> <_> a", "<_> <_> <_> b"]],
    [[`a ${"x".repeat(999)}`], ["a <_>"]],
  ];
  await using logs = await openStore();
  for (const [i, [lines, expected]] of cases.entries()) {
    await logs.write({ source: `${i}` }, lines.map((line) => ({ line, time: NOW - 1 })));
    assertEquals((await logs.patterns({ source: `${i}` })).map(({ pattern }) => pattern), expected);
  }
  await logs.write(
    { source: "t" },
    [3, 2, 1].map((age) => ({ line: `at ${age}`, time: NOW - age })),
  );
  const facts = {
    pattern: "at <_>",
    lines: 2,
    isNew: false,
    example: "at 2",
    firstMs: NOW - 2,
    lastMs: NOW - 1,
  };
  assertEquals(await logs.patterns({ source: "t", from: NOW - 2 }), [facts]);
  assertEquals(await logs.patterns({ source: "t", from: NOW - 2, onlyNew: true }), []);
});

Deno.test("`LogStore.histogram()` spans its period, and where that is open the lines or the present", async () => {
  await using logs = await openStore();
  await logs.write({ source: "a" }, [5, 3, 3].map((age) => ({ line: "", time: NOW - age })));
  const cases: [options: object, ageMs: number, stepMs: number, counts: number[]][] = [
    [{}, 5, 1, [1, 0, 2]],
    [{ from: NOW - 4 }, 4, 1, [0, 2, 0, 0, 0]],
    [{ to: NOW - 3 }, 5, 1, [1, 0]],
    [{ buckets: 2 }, 6, 2, [1, 2]],
    [{ source: "none" }, 0, 1, [0]],
  ];
  for (const [options, ageMs, stepMs, counts] of cases) {
    assertEquals(await logs.histogram(options), { fromMs: NOW - ageMs, stepMs, counts });
  }
});

Deno.test("`LogStore.facets()` lists labels first, then by lines and name, without long or empty values", async () => {
  await using logs = await openStore();
  const long = `{"long":"${"x".repeat(201)}","empty":"","z":"json","text":"a k=v"}`;
  await logs.write({ z: "a" }, ["b=2 a=1 1x=1", "b=1 c-d=1", "b=3", "b=3", "no pairs", {
    line: long,
    metadata: { m: "1" },
  }]);
  const rows = (await logs.facets()).map(({ name, kind, lines, values }) =>
    `${name} ${kind} ${lines} ${values.map((it) => `${it.value}:${it.lines}`)}`
  );
  assertEquals(rows, [
    "z label 6 a:6",
    "b logfmt 4 3:2,1:1,2:1",
    "a logfmt 1 1:1",
    "c_d logfmt 1 1:1",
    "long json 1 ",
    "m metadata 1 1:1",
    "text json 1 a k=v:1",
    "z_extracted json 1 json:1",
  ]);
  await logs.write({ z: "b" }, [Array.from({ length: 250 }, (_, i) => `k${i}=1`).join(" ")]);
  const facets = await logs.facets();
  assertEquals([facets.length, facets[0]!.lines], [200, 7]);
});

Deno.test("`LogStore.search()` takes the narrower of a cursor and a period, and context after its last match", async () => {
  await using logs = await openStore();
  await logs.write({ source: "a?" }, [..."abcdefg"].map((line, i) => ({ line, time: NOW + i })));
  const ids = (await found(logs)).map(({ id }) => id), period = { from: NOW + 2, to: NOW + 5 };
  const cases: [options: object, lines: string][] = [
    [{ ...period, cursor: ids[0] }, "cde"],
    [{ ...period, cursor: ids[3] }, "e"],
    [{ ...period, cursor: ids[6], newestFirst: true }, "edc"],
    [{ ...period, cursor: ids[3], newestFirst: true }, "c"],
    [{ pattern: "b|f", after: 2, limit: 1 }, "bcd"],
    [{ pattern: "b|f", before: 2, newestFirst: true }, "fedba"],
    [{ text: "B", ignoreCase: true, source: "??" }, "b"],
    [{ source: "?" }, ""],
    [{ limit: 0 }, ""],
  ];
  for (const [options, lines] of cases) {
    assertEquals((await texts(logs, options)).join(""), lines, JSON.stringify(options));
  }
  for (const line of await found(logs, { text: "b", before: 1 })) {
    assertEquals(JSON.parse(toJson(line)), line);
  }
  await assertRejects(() => logs.context(ids[0]!.replace(/-1$/, "-2")), LogsError, "no line");
  await assertRejects(
    () => logs.write({ a: "b" }, [null as never]),
    TypeError,
    "a string or an object",
  );
});

Deno.test("decodeLine() escapes each byte that is not part of a character", () => {
  const bytes = new Uint8Array([
    ...new TextEncoder().encode("aé€😀"),
    0xff,
    0x61,
    0xe2,
    0x82,
    0xac,
  ]);
  assertEquals([decodeLine(bytes, 0, 15), decodeLine(bytes, 2, 14)], [
    "aé€😀\\xffa€",
    "\\xa9€😀\\xffa\\xe2\\x82",
  ]);
});

// The results follow the documentation of Go's time package.
Deno.test("compileLayout() reads Go's layouts, and refuses days and hours that do not exist", () => {
  const cases: [layout: string, text: string, time?: string][] = [
    ["06-1-2 3:4pm", "68-2-9 12:5am", "2068-02-09T00:05:00.000Z"],
    ["06-1-2 3:4PM", "69-12-31 1:5PM", "1969-12-31T13:05:00.000Z"],
    ["2006-01-02", "2025-1-02"],
    ["2006-01-02", "2025-00-02"],
    ["2006-01-02", "2025-13-02"],
    ["2006-01-02", "2025-01-00"],
    ["2006-01-02", "2025-02-29"],
    ["2006 Jan_2", "2024 FEB 9", "2024-02-09T00:00:00.000Z"],
    ["2006 Jan", "2024 Foo"],
    ["2006  15:04:05", "2024 23:59:59.25", "2024-01-01T23:59:59.250Z"],
    ["2006 15:04:05", "2024 24:00:00"],
    ["2006 15:04:05", "2024 00:60:00"],
    ["2006 15:04:05", "2024 00:00:61"],
    ["2006 04", "2024 01.5"],
    ["2006 05.000", "2024 01.250", "2024-01-01T00:00:01.250Z"],
    ["2006 05.000", "2024 01.25"],
    ["2006 05.999", "2024 01", "2024-01-01T00:00:01.000Z"],
    ["2006 Z07:00", "2024 Z", "2024-01-01T00:00:00.000Z"],
    ["2006 -07:00", "2024 Z"],
    ["2006 -0700 MST", "2024 -0130 UTC", "2024-01-01T01:30:00.000Z"],
    ["Jan 2", "Jan 17", "2025-01-17T00:00:00.000Z"],
    ["Jan 2", "Jan 18", "2024-01-18T00:00:00.000Z"],
  ];
  for (const [layout, text, time] of cases) {
    const stamp = compileLayout(layout)(text, NOW, UTC);
    assertEquals(stamp && new Date(stamp[0]).toJSON(), time, `${text} as ${layout}`);
  }
});
