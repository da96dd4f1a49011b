import { assertThrows } from "@std/assert";
import { RefusalCounter } from "./refusals.ts";
import { IS_SHORT_FORM } from "./seeds.ts";

Deno.test("`RefusalCounter` fails on a share above the recorded one", () => {
  const counter = new RefusalCounter("examples");
  for (const isRefused of [true, false, false]) counter.count({ isRefused });

  counter.check(33.4);
  // Only the fixed seeds have a recorded share.
  if (IS_SHORT_FORM) assertThrows(() => counter.check(33.3), Error, "1 of 3 examples (33.4%)");
});

Deno.test("`RefusalCounter` fails if nothing was counted", () => {
  assertThrows(() => new RefusalCounter("examples").check(100), Error, "No examples");
});
