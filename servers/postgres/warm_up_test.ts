import { assertEquals } from "@std/assert";
import { valuesOf } from "./_test_helpers.ts";
import { Engine } from "./mod.ts";
import { STATEMENTS } from "./warm_up.ts";

// `warmUp()` itself runs once in a thread, and not at all after clients have been busy in it.
Deno.test("the statements of the warm-up run repeatedly without an error, and leave no table", async () => {
  await using engine = await Engine.open(undefined, { version: 18, locale: "en_US.utf8" });
  await using session = engine.session();

  for (const statement of [...STATEMENTS, ...STATEMENTS]) await session.query(statement);

  assertEquals(await valuesOf(engine, "SELECT FROM pg_tables WHERE schemaname = 'public'"), []);
});
