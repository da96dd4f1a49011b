// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { dateParser, datePrinter, dateRounding } from "./_dates.ts";
import { SearchError } from "./errors.ts";

const iso = (ms) => Number.isNaN(ms) ? "none" : new Date(ms).toISOString().replace(":00.000Z", "");

Deno.test("dateParser() reads named formats and Java's patterns", () => {
  for (
    const [format, value, expected] of [
      [undefined, "2015", "2015-01-01T00:00"],
      [undefined, "0099-02-03", "0099-02-03T00:00"],
      [undefined, "2015-02-01T00:00:00.00001Z", "2015-02-01T00:00"],
      [undefined, "2015-02-01T10:30+0130", "2015-02-01T09:00"],
      [undefined, 60_000, "1970-01-01T00:01"],
      [undefined, "-60000", "1969-12-31T23:59"],
      [undefined, "2015-02-29", "none"],
      [undefined, "2015-02-30T00:00:00Z", "none"],
      [undefined, "2015-2-3", "none"],
      [undefined, "now", "none"],
      [undefined, "", "none"],
      ["date_optional_time", "2015-2-3", "2015-02-03T00:00"],
      ["epoch_second", 1.5, "1970-01-01T00:00:01.500Z"],
      ["basic_date", 20240229, "2024-02-29T00:00"],
      ["yyyy/MM/dd||dd.MM.yy", "31.12.24", "2024-12-31T00:00"],
      ["dd/MMM/yyyy:HH:mm:ss Z", "10/Oct/2000:13:55:00 -0700", "2000-10-10T20:55"],
      ["EEE, MMMM d yyyy h:mm a", "Mon, July 1 2024 12:05 AM", "2024-07-01T00:05"],
    ]
  ) assertEquals(iso(dateParser(format)(value)), expected, `${value}`);
  assertThrows(() => dateParser("yyyy-qq"), SearchError, '"qq" is not supported');
  assertThrows(() => dateParser()("2020", { timeZone: "Mars/Base" }), SearchError, "Mars/Base");
});

Deno.test("dateParser() does date math in a time zone", () => {
  const nowMs = Date.parse("2024-03-31T12:00:00Z"), timeZone = "Europe/Berlin";
  for (
    const [value, options, expected] of [
      ["now-1M", {}, "2024-02-29T12:00"],
      ["now/w", {}, "2024-03-25T00:00"],
      ["now-1d", { timeZone }, "2024-03-30T13:00"],
      ["now/d", { timeZone, roundUp: true }, "2024-03-31T21:59:59.999Z"],
      ["2020-01-31||+1y/M", {}, "2021-01-01T00:00"],
      ["2020-01-31", { roundUp: true }, "2020-01-31T23:59:59.999Z"],
      ["now+1x", {}, "none"],
      ["now+99999999999999y", { timeZone }, "none"],
    ]
  ) assertEquals(iso(dateParser()(value, { nowMs, ...options })), expected, value);
});

Deno.test("dateRounding() follows the changes of a zone's offset", () => {
  const starts = (interval, from, offsetMs = 0) => {
    const { floor, next } = dateRounding(interval, "Europe/Berlin", offsetMs);
    const first = floor(Date.parse(from));
    return [first, next(first), next(next(first))].map(datePrinter("MM-dd HH:mmXXX", "CET")).join();
  };
  assertEquals(
    starts("hour", "2024-10-27T00:30Z"),
    "10-27 02:00+02:00,10-27 02:00+01:00,10-27 03:00+01:00",
  );
  assertEquals(
    starts("day", "2024-10-27T12:00Z"),
    "10-27 00:00+02:00,10-28 00:00+01:00,10-29 00:00+01:00",
  );
  assertEquals(
    starts("quarter", "2024-02-01", 3_600_000),
    "01-01 01:00+01:00,04-01 01:00+02:00,07-01 01:00+02:00",
  );
  assertEquals(datePrinter()(0), "1970-01-01T00:00:00.000Z");
});
