import { assertEquals } from "@std/assert";
import { callsAreHarmless } from "./harmless_calls.ts";

Deno.test("`callsAreHarmless()` accepts keywords and built-in functions without effects", () => {
  const text = `SELECT COUNT(*), lower ("name") FROM "users" WHERE ("id" IN ($1, $2))`;
  assertEquals(callsAreHarmless(text), true);
});

Deno.test("`callsAreHarmless()` refuses any other call, however it is written", () => {
  const calls = [
    "note(1)",
    "note\n(1)",
    "note/**/(1)",
    `"lower"(1)`,
    "app.lower(1)",
    "lower(note(1))",
    "nextval('ids')",
    "pg_sleep(1)",
    "pg_advisory_xact_lock(1)",
  ];
  assertEquals(calls.filter((call) => callsAreHarmless(`SELECT ${call}`)), []);
});
