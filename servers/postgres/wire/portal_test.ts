import { assert, assertEquals } from "@std/assert";
import { Client } from "../_test_client.ts";
import { Engine } from "../mod.ts";

Deno.test("statement_timeout runs on while a portal is suspended, until Sync", async () => {
  await using engine = await Engine.open();
  const client = await Client.start(engine.socket(), "postgres");
  await client.query("set statement_timeout = 250");

  // No single row takes as long as the timeout, but five of them do.
  const open = 'P "" "select pg_sleep(0.06) from generate_series(1, 9)" 0h | B "" "" 0h 0h 0h';
  const answer = await client.send([open, ...Array(6).fill('E "" 1'), "S"].join(" | "));
  assert(
    answer.includes("ERROR 57014 canceling statement due to statement timeout"),
    answer.join(),
  );

  await client.query("set statement_timeout = '1h'");
  assertEquals(await client.query("select 1 from pg_sleep(0.001)"), ["(int4)", "1"]);
  client.close();
});
