import { assertEquals, assertRejects } from "@std/assert";
import "../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import { Engine } from "../../servers/postgres/mod.ts";
import { DatabaseError, integer, memory, open, table, timestamp } from "../mod.ts";
import { PostgresListener, PostgresPool } from "../postgres/mod.ts";

const items = table("items", { id: integer() });

Deno.test("An option that is misspelt or of the wrong type has the code bad_query", async () => {
  await using db = memory();
  await using served = open("engine::memory:");
  const url = "postgres://127.0.0.1/unused";
  const calls: [call: (options: never) => unknown, options: unknown, message: string][] = [
    [memory, { readOnly: "false" }, '"readOnly" must be true or false'],
    [memory, { log: "debug" }, '"log" must be a function'],
    [memory, { slowMs: "0" }, '"slowMs" must be a number'],
    [(o) => open(url, o), { maxConections: 1 }, 'Did you mean "maxConnections"?'],
    [(o) => open(url, o), { connections: 1 }, 'unknown option "connections"'],
    [(o) => open(url, o), { postgres: { sslmode: "require" } }, 'Did you mean "sslMode"?'],
    [timestamp, { fromat: "iso" }, 'Did you mean "format"?'],
    [(o) => db.dropTable(items, o), { ifExist: true }, 'Did you mean "ifExists"?'],
    [(o) => db.transaction((inner) => inner.transaction(() => db.ping(), o)), { x: 1 }, '"x"'],
    [(o) => served.select().from(items).stream(o).next(), { batchSize: 1 }, "batchRows"],
    [(o) => new PostgresPool(url, o), { acquireTimeoutMs: "30" }, "acquireTimeoutMs"],
    [(o) => new PostgresPool(o), { hosts: [{ hostname: "a" }] }, '"hostname"'],
    [(o) => new PostgresPool(url).close(o), { timeout: 1 }, 'Did you mean "timeoutMs"?'],
    [(o) => new PostgresListener(url, o), { heartbeat: 1 }, 'Did you mean "heartbeatMs"?'],
    [(o) => Engine.open(o), { dataDir: "data" }, "Did you mean Engine.open(dataDir)?"],
    [(o) => Engine.open(undefined, o), { dataDir: "data" }, "Did you mean Engine.open(dataDir)?"],
    [(o) => Engine.open(o), { user: "ada" }, "Did you mean Engine.open(undefined, options)?"],
    [(o) => Engine.open(undefined, o), { readableFolders: "/" }, "an array of strings"],
  ];
  for (const [call, options, message] of calls) {
    const error = await assertRejects(
      async () => await call(options as never),
      DatabaseError,
      message,
    );
    assertEquals(error.code, "bad_query");
  }
});

Deno.test("The engine refuses a limit that is a string", async () => {
  const options = { maxQueryBytes: "1000" as never };
  await assertRejects(() => Engine.open(undefined, options), Error, "maxQueryBytes");
});
