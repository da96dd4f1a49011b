// @ts-nocheck: tests need no type annotations
// Needs Deno: Node.js lacks Temporal.
import { assertEquals } from "@std/assert";
import { diff, equal } from "./mod.ts";

Deno.test("`equal()` and `diff()` compare dates and Temporal values by their JSON", () => {
  assertEquals([equal(new Date(0), new Date(0)), equal(new Date(0), new Date(1))], [true, false]);

  const [before, after] = ["2025-01-15", "2025-01-16"].map((day) => Temporal.PlainDate.from(day));
  assertEquals(diff({ day: before }, { day: after }).map(({ path }) => path), ["/day"]);
});
