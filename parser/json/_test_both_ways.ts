// @ts-nocheck: tests need no type annotations
/** Runs the tests of schemas with generated code alone, and with the evaluation alone. */
import { threshold } from "./compiled/when_hot.ts";

/** Calls a function whose new schemas are compiled at the given call. */
export function compilingAt(calls, run) {
  const usual = threshold.calls;
  threshold.calls = calls;
  try {
    return run();
  } finally {
    threshold.calls = usual;
  }
}

/** Registers a synchronous test twice. */
export function testBothWays(name, run) {
  Deno.test(`${name}, interpreted`, () => compilingAt(Infinity, run));
  Deno.test(`${name}, compiled`, () => compilingAt(1, run));
}
