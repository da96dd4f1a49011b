// What the engine lacks can be named (see `named_features.17.cases`), and fails when it is used.
import { assertEquals, assertRejects } from "@std/assert";
import { Engine, SqlError } from "./mod.ts";

async function assertUnsupported(engine: Engine, sql: string, subject: string): Promise<void> {
  const error = await assertRejects(() => engine.query(sql), SqlError, subject);
  assertEquals(error.code, "0A000", sql);
}

Deno.test("a dictionary without a stemmer or its files fails when it gets a word", async () => {
  await using engine = await Engine.open();
  await engine.query("CREATE TEXT SEARCH DICTIONARY d (template = synonym, synonyms = own)");

  await assertUnsupported(engine, "SELECT to_tsvector('arabic', 'كتاب')", '"arabic"');
  await assertUnsupported(engine, "SELECT ts_lexize('tamil_stem', 'word')", '"tamil"');
  await assertUnsupported(engine, "SELECT ts_lexize('d', 'word')", '"synonym"');
});

Deno.test("a lacking order fails in the statement that needs it, and loses no row", async () => {
  await using engine = await Engine.open(undefined, { version: 17 });
  await engine.query(`
    CREATE COLLATION ruled (provider = icu, locale = 'und', rules = '&a < g');
    CREATE TABLE t (s text COLLATE ruled);
    CREATE INDEX i ON t (s);
    INSERT INTO t VALUES ('a')`);

  await assertUnsupported(engine, "INSERT INTO t VALUES ('b')", "RULES");
  await engine.query("DROP INDEX i; INSERT INTO t VALUES ('c')");
  await assertUnsupported(engine, "SELECT s FROM t ORDER BY s", "RULES");
  await assertUnsupported(engine, "CREATE INDEX ON t (s)", "RULES");

  const { rows } = await engine.query('SELECT s FROM t ORDER BY s COLLATE "C"');
  assertEquals(rows, [{ s: "a" }, { s: "c" }]);
});

Deno.test("a routine with a lacking setting fails when it is called", async () => {
  await using engine = await Engine.open();
  await engine.query("CREATE FUNCTION f() RETURNS int SET xmlbinary = hex RETURN 1");

  await assertUnsupported(engine, "SELECT f()", "xmlbinary");
});
