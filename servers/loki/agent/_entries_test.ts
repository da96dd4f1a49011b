// @ts-nocheck: tests need no type annotations
import { assertEquals, assertObjectMatch } from "@std/assert";
import { Buffer } from "node:buffer";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { UTC } from "../../../_internal/time_zone.ts";
import { NOW } from "../_test_helpers.ts";
import {
  type Details,
  type EntryRules,
  EntryWriter,
  type LineParser,
  parse,
  WRAPPERS,
} from "./_entries.ts";
import { JournalExportParser } from "./_journal_export.ts";
import { findTime, jsonField } from "./_line_time.ts";
import { Timeline } from "./_timeline.ts";

const JSON_PARSER: LineParser = {
  format: "json",
  timeField: undefined,
  lineField: undefined,
  labels: [],
  fields: [],
};

Deno.test("parse() states a time only from the named field, and knows Docker's pieces", () => {
  const named = { ...JSON_PARSER, timeField: "at" }, seconds = NOW / 1000;
  const cases: [parser: LineParser, line: string, expected: Details][] = [
    [named, `{"at":${seconds}}`, {
      stamp: [NOW, 0],
      isTimeStated: true,
      unreadableTime: undefined,
    }],
    [named, '{"at":"soon"}', { isTimeStated: false, unreadableTime: "soon" }],
    [named, "{}", { isTimeStated: false, unreadableTime: "" }],
    [JSON_PARSER, `{"ts":${seconds}}`, { stamp: [NOW, 0], isTimeStated: false, stream: "" }],
    [JSON_PARSER, "{}", { unreadableTime: undefined }],
    [WRAPPERS.docker, '{"log":"a","stream":"stdout"}', { isPiece: true, stream: "stdout\nstdout" }],
    [WRAPPERS.docker, '{"log":"a\\r\\n","stream":"stdout"}', { isPiece: false, line: "a" }],
    [WRAPPERS.docker, '{"log":"a","stream":"other"}', { isPiece: false }],
    [{ ...WRAPPERS.docker, lineField: "msg" }, '{"msg":"a","stream":"stdout"}', { isPiece: false }],
    [{ ...WRAPPERS.docker, format: "logfmt" }, "log=a stream=stdout", {
      isPiece: false,
      line: "a",
    }],
    [{ ...named, format: "syslog", fields: ["level"] }, "<11>a", { fields: { level: "error" } }],
    [{ ...named, format: "syslog", fields: ["level"] }, "a", { fields: { level: "" } }],
  ];
  for (const [parser, line, expected] of cases) {
    assertObjectMatch(parse(parser, line, NOW, {}), { ...expected }, line);
  }
  assertEquals(parse({ ...named, format: "logfmt" }, "no pairs", NOW, {}), {});
});

Deno.test("EntryWriter chooses between a line's own time, the one before and the present", () => {
  const write = (rules: Partial<EntryRules>, ...records: [text: string, given?: Details][]) => {
    const written: string[] = [],
      all = { labels: {}, parser: undefined, usesLineTime: true, ...rules };
    const writer = new EntryWriter(
      all,
      {},
      new ManualClock(NOW),
      (message) => written.push(message),
    );
    const add = (_: string, value: string, isGuess: boolean) =>
      written.push(
        `${BigInt(JSON.parse(value)[0]) - BigInt(NOW) * 1_000_000n}${isGuess ? "?" : ""}`,
      );
    for (const [text, given] of records) writer.write({ add }, text, undefined, given);
    return written.join(" ");
  };
  const stated: Details = { stamp: [NOW - 1, 0], isTimeStated: true };
  assertEquals(
    write({}, ["a", stated], ["b"], ["c", { line: "c" }], ["d", {}]),
    "-1000000 -999999? -999998? 0?",
  );
  assertEquals(write({}, ["a", { stamp: [0, 0] }]), "0?");
  assertEquals(write({ usesLineTime: false }, ["a", { ...stated, unreadableTime: "x" }]), "0?");
  assertEquals(
    write({}, ["a", { unreadableTime: "" }]),
    "a line lacks its time_field; the agent chooses the time 0?",
  );
  const parser = { ...JSON_PARSER, timeField: "at" }, text = `{"at":${NOW - 2}}`;
  assertEquals(
    write({ parser }, [text, stated], [text, { ...stated, line: text }]),
    "-2000000 -1000000",
  );
  const staged = (
    rest: Details,
  ): [string, Details] => ["", { resume: () => ({ line: "", labels: {}, ...rest }) }];
  const shared = staged({ sharesTime: true });
  assertEquals(
    write({}, shared, staged(stated), shared, staged({ stamp: [0, 0] })),
    "0? -1000000 -999999? 0?",
  );
});

Deno.test("Timeline passes a time on for two seconds, and a doubtful one only to a stack trace", () => {
  const inherits = (agesMs: number[], text: string, isGuess = true, laterMs = 0) => {
    const timeline = new Timeline([NOW - 1, 0]);
    for (const ageMs of agesMs) timeline.follow([NOW - ageMs, 0], isGuess, NOW);
    return timeline.inherit(text, NOW + laterMs)[0] === NOW - agesMs.at(-1)!;
  };
  assertEquals([1999, 2000].map((laterMs) => inherits([5], "INFO a", true, laterMs)), [
    true,
    false,
  ]);
  assertEquals([600_001, 600_002, -600_000, -600_001].map((it) => inherits([it], "a")), [
    true,
    false,
    true,
    false,
  ]);
  assertEquals(["a", "INFO a"].map((text) => inherits([1e9], text, false)), [true, false]);
  assertEquals([" at a", "a"].map((text) => inherits([1e9, 1e9 - 5], text)), [true, false]);
  assertEquals([inherits([1e9], " at a"), inherits([2e9, 1e9], " at a")], [false, false]);
  const timeline = new Timeline([5, 7]);
  const stamps = ([[5, 7], [5, 2], [5, 20], [4, 0]] as const).map((it) =>
    timeline.follow(it, false, 0)
  );
  assertEquals(stamps, [[5, 8], [5, 9], [5, 20], [4, 0]]);
});

Deno.test("findTime() takes only the offsets, hours and years that exist", () => {
  const hoursAhead = {
    "15:00:00+14:00": -14,
    "15:00:00+14:15": 0,
    "15:00:00-12:00": 12,
    "15:00:00-12:30": 0,
    "15:00:00+12 apples": -12,
    "15:00:00 +12 apples": 0,
    "15:00:00 +12 [1]": -12,
    "15:00:00 +02 apples": -2,
    "15:00:00 +02 555": 0,
    "15:00:00 +1200 apples": -12,
    "15:00:00 +1200.50": 0,
    "15:00:00 +12:00,5": -12,
    "15:00:00 UTC+12 apples": -12,
    "15:00:00 EST [1] LOG: x": 5,
    "15:00:00 CET - x": -1,
    "15:00:00 PDT x": 7,
    "15:00:00 WEST [1]": -1,
    "15:00:00 WEST gate": 0,
    "15:00:00 ESTABLISHED": 0,
    "12:00:00 AM": -15,
    "1:00:00 PM": -2,
    "00:00:00 PM": -15,
    "15:00:00 AM": 0,
  };
  for (const [text, hours] of Object.entries(hoursAhead)) {
    assertEquals(findTime(`2025-01-10 ${text}`, NOW, UTC), [NOW + hours * 3_600_000, 0], text);
  }
  const years = [1970, 1971, 2199, 2200].map((year) =>
    findTime(`${year}-01-10 15:00:00`, NOW, UTC)
  );
  assertEquals(years.map(Boolean), [false, true, true, false]);
  assertEquals(findTime("[10/Jan/2025:15:00:00 +1500]", NOW), undefined);
});

Deno.test("jsonField() gives scalars by name and anything by path, with the digits of the line", () => {
  const line = '{"a.b":1.0,"c":{"d":[2e0,null]},"e":"text"}';
  const names = ["a.b", "c.d.0", "c.d.1", "c.d.1.x", "c", "e.length", "toString", ["c", "d"]];
  assertEquals(
    names.map((name) => jsonField(line, JSON.parse(line), name) ?? "-"),
    ["1.0", "2e0", "-", "-", "-", "-", "-", "[2e0,null]"],
  );
  assertEquals(jsonField(line, JSON.parse(line), "a.b", true), "1");
});

Deno.test("JournalExportParser cuts long values, and keeps many or long fields only if it uses them", () => {
  const parsed = (maxBytes: number, ...chunks: string[]) => {
    const entries: unknown[] = [];
    const parser = new JournalExportParser(
      maxBytes,
      (message, { meta, isPiece, isTimeStated }, isCut) => {
        entries.push([message.length, Object.keys(meta!).length, isCut, isPiece, isTimeStated]);
      },
    );
    for (const chunk of chunks) parser.push(Buffer.from(chunk));
    return entries;
  };
  const marked = "CONTAINER_PARTIAL_MESSAGE=true\n__REALTIME_TIMESTAMP=1\nMESSAGE=a\n\n";
  assertEquals(parsed(4, "MESSAGE=abcde", "fgh", "\n\nA=abcde\nMESSAGE=abcd\n\nA=1\n\n", marked), [
    [4, 1, true, false, false],
    [4, 2, false, false, false],
    [1, 2, false, true, true],
  ]);
  const long = "x".repeat(4097), many = Array.from({ length: 300 }, (_, i) => `F${i}=\n`).join("");
  assertEquals(
    parsed(5000, `A=${long}\nB=${long.slice(1)}\nMESSAGE=${long}\n\n${many}MESSAGE=\n\n`),
    [
      [4097, 2, false, false, false],
      [0, 257, false, false, false],
    ],
  );
});

Deno.test("findTime() takes an ambiguous zone's name only if the source's zone fits", () => {
  const line = "2025-01-10 23:00:00 CST [1] LOG: x";
  assertEquals(findTime(line, NOW, { isFixed: true, offsetAt: () => 8 * 3_600_000 }), [NOW, 0]);
  assertEquals(findTime(line, NOW, UTC), undefined);
});
