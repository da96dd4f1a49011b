import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Engine } from "./mod.ts";

const LETTERS = `SELECT upper('é'), 'É' ILIKE 'é', 'é' ~ '\\w', 'a' < 'B', datctype
  FROM pg_database WHERE datname = current_database()`;

async function row(source: Pick<Engine, "query">, sql: string): Promise<string> {
  const { rows } = await source.query<unknown[]>(sql, [], { raw: true });
  return rows.at(-1)!.join(" ");
}

Deno.test("the option ctype says what letters are, apart from the order", async () => {
  const cases = [
    [{}, "É t t f C.UTF-8"],
    [{ locale: "C" }, "É t t f C.UTF-8"],
    [{ locale: "C", ctype: "C" }, "é f f f C"],
    [{ locale: "en_US.utf8" }, "É t t t en_US.utf8"],
    [{ locale: "en_US.utf8", ctype: "C" }, "é f f t C"],
  ] as const;
  for (const [options, expected] of cases) {
    await using engine = await Engine.open(undefined, options);
    assertEquals(await row(engine, LETTERS), expected);
  }
});

ifAllowed.test("a database keeps the LC_CTYPE that it was created with, and hands it to its copies", async () => {
  const path = await Deno.makeTempDir();
  try {
    {
      await using engine = await Engine.open(path, { locale: "en_US.utf8" });
      await engine.query("CREATE DATABASE both_c TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C'");
      await engine.query("CREATE DATABASE order_c TEMPLATE template0 LC_COLLATE 'C'");
      await engine.query("CREATE DATABASE letters_c TEMPLATE template0 LC_CTYPE 'C'");
      await engine.query("CREATE DATABASE copied TEMPLATE both_c");
    }
    await using engine = await Engine.open(path, { locale: "en_US.utf8" });
    const answers = [];
    for (const database of ["both_c", "order_c", "letters_c", "copied"]) {
      await using session = engine.session({ database });
      answers.push(await row(session, LETTERS));
    }
    assertEquals(answers, ["é f f f C", "É t t f en_US.utf8", "é f f t C", "é f f f C"]);
  } finally {
    await Deno.remove(path, { recursive: true });
  }
});

// Without a locale, the engine writes a partition key as format 5 did under any locale.
for (
  const [created, opened, home] of [["C", "en_US.utf8", "low"], [
    "en_US.utf8",
    "C",
    "high",
  ]] as const
) {
  ifAllowed.test(`partitions that were created under ${created} keep their bounds under ${opened}`, async () => {
    const path = await Deno.makeTempDir();
    try {
      {
        await using engine = await Engine.open(path, { locale: created });
        await engine.query(`CREATE TABLE p (t text) PARTITION BY RANGE (t);
          CREATE TABLE low PARTITION OF p FOR VALUES FROM (MINVALUE) TO ('m');
          CREATE TABLE high PARTITION OF p FOR VALUES FROM ('m') TO (MAXVALUE);
          INSERT INTO p VALUES ('Zoo')`);
      }
      await using engine = await Engine.open(path, { locale: opened });
      await engine.query("INSERT INTO p VALUES ('Zoo')");
      const homes = "SELECT string_agg(tableoid::regclass::text, ' ') FROM p WHERE t = 'Zoo'";
      assertEquals(await row(engine, homes), `${home} ${home}`);
    } finally {
      await Deno.remove(path, { recursive: true });
    }
  });
}
