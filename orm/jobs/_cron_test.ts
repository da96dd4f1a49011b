import { assertEquals, assertThrows } from "@std/assert";
import { DatabaseError } from "../errors.ts";
import { Cron } from "./_cron.ts";

/** An expression, a zone, a start, and the next times. All times are in UTC. */
const CASES: [string, string, string, string[]][] = [
  ["*/20 * * * *", "UTC", "2027-01-01T00:00", ["2027-01-01T00:20", "2027-01-01T00:40"]],
  ["0 9 * * Fri-Sun", "Asia/Tokyo", "2027-01-02T00:00", ["2027-01-03T00:00", "2027-01-08T00:00"]],
  // crontab(5): "on the 1st and 15th of each month, plus every Friday".
  ["30 4 1,15 * 5", "UTC", "2027-01-29T05:00", ["2027-02-01T04:30", "2027-02-05T04:30"]],
  ["0 0 */2 * 7", "UTC", "2027-01-01T00:00", ["2027-01-03T00:00", "2027-01-17T00:00"]],
  ["0 0 29 feb *", "UTC", "2096-03-01T00:00", ["2104-02-29T00:00"]],
  ["@monthly", "UTC", "2027-01-01T00:00", ["2027-02-01T00:00"]],
  ["@midnight", "UTC", "2027-01-01T00:00", ["2027-01-02T00:00"]],
  ["0 0 L * ?", "UTC", "2028-01-31T00:00", ["2028-02-29T00:00", "2028-03-31T00:00"]],
  ["0 0 15,L * *", "UTC", "2027-02-01T00:00", ["2027-02-15T00:00", "2027-02-28T00:00"]],
  ["0 0 ? * 1#1", "UTC", "2027-01-01T00:00", ["2027-01-04T00:00", "2027-02-01T00:00"]],
  ["0 0 * * sun#5", "UTC", "2027-01-01T00:00", ["2027-01-31T00:00", "2027-05-30T00:00"]],
  ["0 0 * * 5L", "UTC", "2027-01-01T00:00", ["2027-01-29T00:00", "2027-02-26T00:00"]],
  ["0 0 */2 * 1", "UTC", "2027-01-01T00:00", ["2027-01-11T00:00", "2027-01-25T00:00"]],
  // Berlin skips 02:00 to 03:00 on 28 March, and repeats that hour on 31 October.
  ["30 2 * * *", "Europe/Berlin", "2027-03-27T12:00", ["2027-03-28T01:30", "2027-03-29T00:30"]],
  ["30 2,3 * * *", "Europe/Berlin", "2027-03-27T12:00", ["2027-03-28T01:30", "2027-03-29T00:30"]],
  ["30 2 * * *", "Europe/Berlin", "2027-10-30T12:00", ["2027-10-31T00:30", "2027-11-01T01:30"]],
  ["30 * * * *", "Europe/Berlin", "2027-10-31T00:00", ["2027-10-31T00:30", "2027-10-31T01:30"]],
  ["30 * * * *", "Europe/Berlin", "2027-03-28T00:30", ["2027-03-28T01:30", "2027-03-28T02:30"]],
  // São Paulo had no midnight on this day.
  ["@daily", "America/Sao_Paulo", "2018-11-03T12:00", ["2018-11-04T03:00", "2018-11-05T02:00"]],
];

Deno.test("`Cron.next()` fires each time once, whatever the clocks do", () => {
  for (const [expression, zone, start, expected] of CASES) {
    const cron = new Cron(expression, zone);
    let timeMs = Date.parse(`${start}Z`);
    const times = expected.map(() => new Date(timeMs = cron.next(timeMs)).toJSON().slice(0, 16));
    assertEquals(times, expected, cron.text);
    assertEquals(cron.latest(cron.next(Date.parse(`${start}Z`)), cron.next(timeMs) - 1), timeMs);
  }
});

Deno.test("`Cron` refuses what is malformed or would never fire", () => {
  const expressions = ["", "* * * * * *", "60 * * * *", "*/0 * * * *", "5-1 * * * *", "0 0 30 2 *"];
  for (
    const expression of [
      ...expressions,
      "0 0 0 * *",
      "0 0 * * someday",
      "1,,2 * * * *",
      "0 0 * * 1#6",
      "0 0 * * 8L",
    ]
  ) {
    assertThrows(() => new Cron(expression, "UTC"), DatabaseError, "Cannot use the schedule");
  }
  assertThrows(() => new Cron("@daily", "Mars/Olympus"), DatabaseError, "time zone");
});
